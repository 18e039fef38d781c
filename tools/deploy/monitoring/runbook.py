"""Renders the alerts of the table as a runbook in Markdown."""

from signals import ALERT_NAME, DASHBOARDS, Alert, Signal, alerts_of

INTRODUCTION = (
    'What each alert means, what users notice, and what to type. A *page* '
    'needs somebody now; a *ticket* can wait for working hours. If several '
    'alerts fire, begin with `barnabas cluster health`, which lists the most '
    'severe problem first.\n\n'
    'Replace words in capitals, such as `TOPIC`, by your own values. To read '
    'the log of a node, use `journalctl -u barnabas-broker` or '
    '`journalctl -u barnabas-controller` on a server, and `kubectl logs POD` '
    'on Kubernetes.')


def _link_alerts(text: str) -> str:
    return ALERT_NAME.sub(lambda name: f'[{name[0]}](#{name[0].lower()})', text)


def _render_limit(limit: float, unit: str) -> str:
    if unit == 'percentunit':
        return f'{limit * 100:g}%'
    if unit != 's':
        return f'{limit:g}'
    for seconds, suffix in ((86400, 'd'), (3600, 'h')):
        if limit >= seconds:
            return f'{limit / seconds:g}{suffix}'
    return f'{limit:g}s'


def _render_condition(signal: Signal, alert: Alert) -> str:
    return (f'"{signal.title}" is {alert.comparison.replace("_", " ")} '
            f'{_render_limit(alert.limit, signal.unit)} for {alert.duration}')


def _render_section(signal: Signal, alert: Alert) -> list[str]:
    return [
        f'### {alert.name}',
        f'**What it means.** {alert.meaning}',
        f'**When it fires.** {_render_condition(signal, alert)}, on the '
        f'dashboard "{DASHBOARDS[signal.dashboards[0]]}".',
        f'**What users notice.** {alert.impact}',
        '\n'.join(f'{number}. {_link_alerts(step)}'
                  for number, step in enumerate(alert.steps, 1)),
    ]


def render(table: list[Signal]) -> str:
    index = ['| alert | severity | fires when |', '|---|---|---|']
    sections = []
    for severity in ('page', 'ticket'):
        sections.append(f'## {severity.capitalize()}s')
        for signal, alert in alerts_of(table, severity):
            index.append(f'| {_link_alerts(alert.name)} | {severity} | '
                         f'{_render_condition(signal, alert)} |')
            sections += _render_section(signal, alert)
    paragraphs = ['# Runbook', INTRODUCTION, '\n'.join(index), *sections]
    return '\n\n'.join(paragraphs) + '\n'
