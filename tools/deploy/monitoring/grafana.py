"""Renders the signals of the table as dashboards of Grafana."""

import json

from signals import DASHBOARDS, Signal

SOURCE = {'type': 'prometheus', 'uid': '${datasource}'}
GRID_WIDTH = 24
PANEL_HEIGHT = 8
PANELS_PER_LINE = 3
COLORS = {'page': 'red', 'ticket': 'orange'}
CLUSTER = 'barnabas_cluster="$cluster"'


def _variable(label: str, series: str, several: bool = False) -> dict:
    """Returns a menu of the values that `label` has in `series`."""
    variable = {
        'name': label, 'type': 'query', 'datasource': SOURCE,
        'query': f'label_values({series}, {label})',
        # Reload when the time range changes, and sort alphabetically.
        'refresh': 2, 'sort': 1,
    }
    if several:
        variable.update(multi=True, includeAll=True, allValue='.*',
                        current={'text': 'All', 'value': '$__all'})
    return variable


def _variables(name: str) -> list[dict]:
    variables = [
        {'name': 'datasource', 'type': 'datasource', 'query': 'prometheus'},
        _variable('barnabas_cluster', 'up{job="barnabas"}') | {
            'name': 'cluster'},
    ]
    if name == 'broker':
        variables.append(
            _variable('instance', f'barnabas_broker_ready{{{CLUSTER}}}'))
    if name == 'topics':
        for label, metric in (('topic', 'barnabas_produce_records_total'),
                              ('group', 'barnabas_group_members'),
                              ('queue', 'barnabas_queue_backlog')):
            variables.append(
                _variable(label, f'{metric}{{{CLUSTER}}}', several=True))
    return variables


def _matchers(name: str, signal: Signal) -> list[str]:
    matchers = [CLUSTER]
    if name == 'broker':
        matchers.append('instance="$instance"')
    if name == 'topics':
        matchers += [f'{label}=~"${label}"'
                     for label in ('topic', 'group', 'queue')
                     if label in signal.labels]
    return matchers


def _panel(name: str, signal: Signal) -> dict:
    field: dict = {'unit': signal.unit, 'color': {'mode': 'palette-classic'},
                   'custom': {'axisSoftMin': 0, 'showPoints': 'never'}}
    description = signal.description
    if signal.alerts:
        alerts = sorted(signal.alerts, key=lambda alert: alert.limit)
        description += f' Alerts: {", ".join(one.name for one in alerts)}.'
        field['custom']['thresholdsStyle'] = {'mode': 'dashed'}
        field['thresholds'] = {'mode': 'absolute', 'steps': [
            {'color': 'green', 'value': None},
            *({'color': COLORS[alert.severity], 'value': alert.limit}
              for alert in alerts)]}
    legend = ' '.join('{{%s}}' % label for label in signal.labels)
    expression = signal.expression(*_matchers(name, signal))
    return {
        'title': signal.title, 'type': 'timeseries', 'description': description,
        'datasource': SOURCE,
        # With this, $__rate_interval covers four scrapes of 30 s.
        'targets': [{'refId': 'A', 'interval': '30s',
                     'expr': ' '.join(expression.split()),
                     'legendFormat': legend or signal.title}],
        'fieldConfig': {'defaults': field, 'overrides': []},
        'options': {
            'legend': {'showLegend': True, 'displayMode': 'list',
                       'placement': 'bottom', 'calcs': ['lastNotNull']},
            'tooltip': {'mode': 'multi', 'sort': 'desc'}},
    }


def _panels(name: str, table: list[Signal]) -> list[dict]:
    """Returns a heading for each section, followed by its panels."""
    sections: dict[str, list[Signal]] = {}
    for signal in table:
        if name in signal.dashboards:
            sections.setdefault(signal.section, []).append(signal)
    panels: list[dict] = []
    top = 0

    def add_line(line: list[dict], height: int) -> None:
        nonlocal top
        width = GRID_WIDTH // len(line)
        for column, panel in enumerate(line):
            place = {'x': column * width, 'y': top, 'w': width, 'h': height}
            panels.append({**panel, 'id': len(panels) + 1, 'gridPos': place})
        top += height

    for title, members in sections.items():
        add_line([{'title': title, 'type': 'row', 'collapsed': False,
                   'panels': []}], height=1)
        graphs = [_panel(name, signal) for signal in members]
        for first in range(0, len(graphs), PANELS_PER_LINE):
            add_line(graphs[first:first + PANELS_PER_LINE], PANEL_HEIGHT)
    return panels


def render(name: str, table: list[Signal], notice: str) -> str:
    """Returns the JSON of the dashboard `name`, with one panel a line."""
    settings = {
        'uid': f'barnabas-{name}', 'title': DASHBOARDS[name],
        'description': notice, 'tags': ['barnabas'], 'schemaVersion': 37,
        'time': {'from': 'now-3h', 'to': 'now'}, 'refresh': '1m',
        'graphTooltip': 1,
        'links': [{'title': 'Barnabas', 'type': 'dashboards',
                   'tags': ['barnabas'], 'includeVars': True,
                   'keepTime': True}],
        'templating': {'list': _variables(name)},
    }
    head = ''.join(f'  "{key}": {json.dumps(value)},\n'
                   for key, value in settings.items())
    panels = ',\n'.join('    ' + json.dumps(panel)
                        for panel in _panels(name, table))
    return f'{{\n{head}  "panels": [\n{panels}\n  ]\n}}\n'
