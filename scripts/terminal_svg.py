#!/usr/bin/env python3
"""Draws the text of a terminal, with its 16 colours, as SVG.

    tmux capture-pane -p -e | scripts/terminal_svg.py > screen.svg
"""

import html
import re
import sys

# Pixels.
CELL, ROW, MARGIN = 9, 21, 18
PAPER, INK, DIM = "#161b22", "#e6eaee", "#a3adb8"
COLOURS = [PAPER, "#ff8a80", "#7ee08a", "#f0cc60", "#80b4ff", "#d9a0ff", "#70d4e0", INK]
PLAIN = {"ink": INK, "paper": PAPER, "bold": False, "dim": False, "underline": False, "reverse": False}
# What each code of the terminal (SGR) sets.
CODES = {
    **{0: PLAIN, 1: {"bold": True}, 2: {"dim": True}, 4: {"underline": True}, 7: {"reverse": True}},
    **{22: {"bold": False, "dim": False}, 24: {"underline": False}, 27: {"reverse": False}},
    **{first + at: {"ink": colour} for first in (30, 90) for at, colour in enumerate(COLOURS)},
    **{first + at: {"paper": colour} for first in (40, 100) for at, colour in enumerate(COLOURS)},
    **{39: {"ink": INK}, 49: {"paper": PAPER}, 90: {"ink": DIM}},
}


def run(text: str, row: int, column: int, style: dict) -> str:
    """Text of one style, as wide as in a terminal whatever the font."""
    ink, paper = DIM if style["dim"] else style["ink"], style["paper"]
    if style["reverse"]:
        ink, paper = paper, ink
    x, y, width = MARGIN + column * CELL, MARGIN + row * ROW, len(text) * CELL
    behind = f'<rect x="{x}" y="{y}" width="{width}" height="{ROW}" fill="{paper}"/>' * (paper != PAPER)
    look = f'fill="{ink}"' + ' font-weight="bold"' * style["bold"] + ' text-decoration="underline"' * style["underline"]
    place = f'x="{x}" y="{y + 15}" textLength="{width}" xml:space="preserve"'
    return f"{behind}<text {place} {look}>{html.escape(text, quote=False)}</text>"


def picture(lines: list[str]) -> str:
    runs, style, columns = [], dict(PLAIN), 0
    for row, line in enumerate(lines):
        column = 0
        for codes, text in re.findall(r"\x1b\[([\d;]*)m|([^\x1b]+)", line):
            if text:
                runs.append(run(text, row, column, style))
                column += len(text)
            else:
                for code in codes.split(";"):
                    style.update(CODES[int(code or 0)])
        columns = max(columns, column)
    width, height = columns * CELL + 2 * MARGIN, len(lines) * ROW + 2 * MARGIN
    size = f'width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
    font = 'font-family="Menlo,Consolas,DejaVu Sans Mono,monospace" font-size="15"'
    paper = f'<rect width="100%" height="100%" rx="8" fill="{PAPER}"/>'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {size} {font}>', paper, *runs, "</svg>"])


if __name__ == "__main__":
    print(picture(sys.stdin.read().splitlines()))
