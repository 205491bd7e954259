"""Plots figures over time."""

PANEL_WIDTH, PANEL_HEIGHT, PANEL_COLUMNS = 300, 140, 3


def plot(series: dict[str, list[float]]) -> str:
    """Returns an SVG image with one panel for each figure. Each vertical axis starts at zero."""
    panels = []
    for place, (name, values) in enumerate(series.items()):
        peak = max(values) or 1
        width, height = PANEL_WIDTH - 20, PANEL_HEIGHT - 40
        points = " ".join(f"{width * number / (len(values) - 1):.0f},{height * (1 - value / peak):.0f}"
                          for number, value in enumerate(values))
        row, column = divmod(place, PANEL_COLUMNS)
        panels.append(f'<g transform="translate({column * PANEL_WIDTH + 10} {row * PANEL_HEIGHT + 30})">'
                      f'<text y="-8" font-size="13">{name} (0 to {peak:.0f})</text>'
                      f'<rect width="{width}" height="{height}" fill="#eee"/>'
                      f'<polyline points="{points}" fill="none" stroke="#06c" stroke-width="2"/></g>')
    rows = -(-len(panels) // PANEL_COLUMNS)
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{PANEL_COLUMNS * PANEL_WIDTH}" '
            f'height="{rows * PANEL_HEIGHT}">{"".join(panels)}</svg>\n')
