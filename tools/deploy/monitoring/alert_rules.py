"""Renders the alerts of the table as a rule file of Prometheus."""

import json
import textwrap

from signals import OPERATORS, Alert, Signal, alerts_of

# The template function of Prometheus for a unit of Grafana.
FORMATS = {'percentunit': 'humanizePercentage', 's': 'humanizeDuration'}


def _render_rule(signal: Signal, alert: Alert) -> str:
    condition = (f'({signal.expression()}) '
                 f'{OPERATORS[alert.comparison]} {alert.limit}')
    place = ', '.join(
        '%s {{ $labels.%s }}' % (label.removeprefix('barnabas_'), label)
        for label in ('barnabas_cluster', *signal.labels))
    value = '{{ $value | %s }}' % FORMATS.get(signal.unit, 'humanize')
    description = (f'{signal.title}: {value} ({place}). '
                   f'What users notice: {alert.impact}')
    steps = '\n'.join(f'{number}. {step}'
                      for number, step in enumerate(alert.steps, 1))
    # A JSON string is a valid YAML string.
    return f"""\
- alert: {alert.name}
  expr: |-
{textwrap.indent(condition, ' ' * 4)}
  for: {alert.duration}
  labels:
    severity: {alert.severity}
  annotations:
    summary: {json.dumps(alert.meaning)}
    description: {json.dumps(description)}
    runbook: |-
{textwrap.indent(steps, ' ' * 6)}
"""


def render(table: list[Signal]) -> str:
    text = 'groups:\n'
    for severity in ('page', 'ticket'):
        text += f'  - name: barnabas-{severity}s\n    rules:\n'
        for signal, alert in alerts_of(table, severity):
            text += textwrap.indent(_render_rule(signal, alert), ' ' * 6)
    return text
