#!/usr/bin/env python3
"""Renders terminal output with 16-color escape codes as SVG.

    tmux capture-pane -p -e | scripts/docs/terminal_svg.py > screen.svg
"""

import html
import re
import sys

# Sizes in pixels.
CELL_WIDTH, ROW_HEIGHT, MARGIN = 9, 21, 18
BACKGROUND, FOREGROUND, DIM = "#161b22", "#e6eaee", "#a3adb8"
COLORS = [BACKGROUND, "#ff8a80", "#7ee08a", "#f0cc60", "#80b4ff", "#d9a0ff", "#70d4e0", FOREGROUND]
DEFAULT_STYLE = {"foreground": FOREGROUND, "background": BACKGROUND, "bold": False, "dim": False, "underline": False, "reverse": False}
# The style attributes that each SGR (Select Graphic Rendition) code sets.
SGR_STYLES = {
    **{0: DEFAULT_STYLE, 1: {"bold": True}, 2: {"dim": True}, 4: {"underline": True}, 7: {"reverse": True}},
    **{22: {"bold": False, "dim": False}, 24: {"underline": False}, 27: {"reverse": False}},
    **{first + index: {"foreground": color} for first in (30, 90) for index, color in enumerate(COLORS)},
    **{first + index: {"background": color} for first in (40, 100) for index, color in enumerate(COLORS)},
    **{39: {"foreground": FOREGROUND}, 49: {"background": BACKGROUND}, 90: {"foreground": DIM}},
}
# `open` selects the same 16 colors by their index in the palette of 256.
PALETTE_CODES = {f"{base + 8};5;{index}": base + index % 8 + 60 * (index // 8) for base in (30, 40) for index in range(16)}


def render_span(text: str, row: int, column: int, style: dict) -> str:
    """Renders text of one style, stretched to its terminal width regardless of the font."""
    foreground, background = DIM if style["dim"] else style["foreground"], style["background"]
    if style["reverse"]:
        foreground, background = background, foreground
    x, y, width = MARGIN + column * CELL_WIDTH, MARGIN + row * ROW_HEIGHT, len(text) * CELL_WIDTH
    rectangle = f'<rect x="{x}" y="{y}" width="{width}" height="{ROW_HEIGHT}" fill="{background}"/>' * (background != BACKGROUND)
    appearance = f'fill="{foreground}"' + ' font-weight="bold"' * style["bold"] + ' text-decoration="underline"' * style["underline"]
    position = f'x="{x}" y="{y + 15}" textLength="{width}" xml:space="preserve"'
    return f"{rectangle}<text {position} {appearance}>{html.escape(text, quote=False)}</text>"


def render_svg(lines: list[str]) -> str:
    spans, style, columns = [], dict(DEFAULT_STYLE), 0
    for row, line in enumerate(lines):
        column = 0
        for codes, text in re.findall(r"\x1b\[([\d;]*)m|([^\x1b]+)", line):
            if text:
                spans.append(render_span(text, row, column, style))
                column += len(text)
            else:
                for code in re.findall(r"[34]8;5;\d+|\d+", codes or "0"):
                    style.update(SGR_STYLES[PALETTE_CODES.get(code) or int(code)])
        columns = max(columns, column)
    width, height = columns * CELL_WIDTH + 2 * MARGIN, len(lines) * ROW_HEIGHT + 2 * MARGIN
    size = f'width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
    font = 'font-family="Menlo,Consolas,DejaVu Sans Mono,monospace" font-size="15"'
    background = f'<rect width="100%" height="100%" rx="8" fill="{BACKGROUND}"/>'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {size} {font}>', background, *spans, "</svg>"])


if __name__ == "__main__":
    print(render_svg(sys.stdin.read().splitlines()))
