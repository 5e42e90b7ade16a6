"""galera-rca on Apache Spark: Spark brings the lines of each cluster together, and the unchanged program judges them."""

from .frames import SETTINGS, from_json, judge
from .history import Retention
from .program import Program

__all__ = ["SETTINGS", "Program", "Retention", "from_json", "judge"]
