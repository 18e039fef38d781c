"""Reads and checks the table of signals."""

import dataclasses
import re
import tomllib

PAGES_MAX = 8
DASHBOARDS = {
    'cluster': 'Barnabas: cluster',
    'topics': 'Barnabas: topics, groups and queues',
    'broker': 'Barnabas: one broker',
}
# A metric in a query. The groups are its name and its label matchers.
# barnabas_cluster is a label.
SELECTOR = re.compile(
    r'\b(barnabas_(?!cluster\b)\w+|process_\w+|up)\b(?:\{([^}]*)\})?')
ALERT_NAME = re.compile(r'\bBarnabas[A-Z]\w+')
OPERATORS = {'above': '>', 'at_least': '>=', 'below': '<'}


class TableError(Exception):
    """The table has a mistake. The message says where."""


@dataclasses.dataclass(frozen=True)
class Alert:
    name: str
    severity: str
    # A key of OPERATORS.
    comparison: str
    limit: float
    duration: str
    meaning: str
    impact: str
    steps: list[str]


@dataclasses.dataclass(frozen=True)
class Signal:
    title: str
    section: str
    dashboards: list[str]
    description: str
    query: str
    alerts: list[Alert]
    labels: list[str] = dataclasses.field(default_factory=list)
    unit: str = 'short'

    def expression(self, *matchers: str) -> str:
        """Returns the query with the job and `matchers` on each metric."""
        def restrict(metric: re.Match[str]) -> str:
            inside = filter(None, ('job="barnabas"', *matchers, metric[2]))
            return f'{metric[1]}{{{", ".join(inside)}}}'

        return SELECTOR.sub(restrict, self.query)


def _parse_alert(row: dict) -> Alert:
    comparisons = [key for key in OPERATORS if key in row]
    if len(comparisons) != 1:
        raise TableError('an alert needs one of ' + ', '.join(OPERATORS))
    limit = row.pop(comparisons[0])
    alert = Alert(comparison=comparisons[0], limit=limit, **row)
    if alert.severity not in ('page', 'ticket'):
        raise TableError(f'severity is {alert.severity}; use page or ticket')
    return alert


def _parse_signal(row: dict) -> Signal:
    try:
        alerts = [_parse_alert(alert) for alert in row.pop('alert', [])]
        # An unknown or missing field raises TypeError.
        signal = Signal(alerts=alerts, **row)
        if not signal.dashboards or set(signal.dashboards) - set(DASHBOARDS):
            raise TableError('choose dashboards from ' + ', '.join(DASHBOARDS))
        if alerts and '$' in signal.query:
            raise TableError('alerts cannot use variables of Grafana; write '
                             'a window such as [5m]')
    except (TableError, TypeError) as error:
        raise TableError(f'signal "{row.get("title")}": {error}') from error
    return signal


def alerts_of(table: list[Signal], severity: str) -> list[tuple[Signal, Alert]]:
    return [(signal, alert) for signal in table for alert in signal.alerts
            if alert.severity == severity]


def parse(text: str) -> list[Signal]:
    """Returns the signals in the text of signals.toml, or raises TableError."""
    try:
        rows = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise TableError(str(error)) from error
    if list(rows) != ['signal']:
        raise TableError('begin each entry with [[signal]] or [[signal.alert]]')
    table = [_parse_signal(row) for row in rows['signal']]
    pages = len(alerts_of(table, 'page'))
    if pages > PAGES_MAX:
        raise TableError(f'{pages} alerts page, but at most {PAGES_MAX} may; '
                         'make one a ticket')
    alerts = [alert for signal in table for alert in signal.alerts]
    names = [alert.name for alert in alerts]
    for alert in alerts:
        if names.count(alert.name) > 1:
            raise TableError(f'two alerts are called {alert.name}; rename one')
        for name in ALERT_NAME.findall(' '.join(alert.steps)):
            if name not in names:
                raise TableError(f'{alert.name} refers to the unknown {name}')
    return table
