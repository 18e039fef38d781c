"""The pytest plugin with the fixture `barnabas_cluster`.

pytest loads this module in every run. It is outside the package `barnabas`, so
that a run without the fixture imports neither that package nor gRPC. The
annotations are not evaluated, because older versions of pytest lack the types.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from barnabas.testing import Cluster

_LOG_LINES = 20


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        'markers', 'barnabas(**options): the options of '
        'barnabas.testing.Cluster for the fixture barnabas_cluster')


@pytest.fixture
def barnabas_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new cluster for this test; @pytest.mark.barnabas sets its options.

    BARNABAS_BOOTSTRAP and KAFKA_BOOTSTRAP_SERVERS name it during the test.
    """
    from barnabas.testing import Cluster

    options: dict[str, Any] = {}
    for mark in request.node.iter_markers('barnabas'):
        if mark.args:
            raise TypeError('the options of the mark need names, as in '
                            '@pytest.mark.barnabas(brokers=3)')
        # The closest mark comes first, and takes precedence.
        options = {**mark.kwargs, **options}
    options.update(getattr(request, 'param', {}))
    # With the test's own instance, all changes are undone in reverse order.
    patch = request.getfixturevalue('monkeypatch')
    with Cluster(**options) as cluster:
        environment = cluster.environment
        for name in os.environ.keys() - environment.keys():
            patch.delenv(name)
        for name, value in environment.items() - os.environ.items():
            patch.setenv(name, value)
        yield cluster


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Adds the logs of each fixture that is a Cluster to a failed test."""
    outcome = yield
    testing = sys.modules.get('barnabas.testing')
    if not testing or outcome.excinfo:
        return
    report = outcome.get_result()
    if not report.failed or report.when == 'teardown':
        return
    for name, value in (getattr(item, 'funcargs', None) or {}).items():
        # isinstance would evaluate fixtures that are lazy proxies.
        if issubclass(type(value), testing.Cluster):
            try:
                text = value.logs(lines=_LOG_LINES)
            except Exception as error:
                # The test's mocks are still active, and an exception in this
                # hook would end the whole run.
                text = f'The logs cannot be read: {error}'
            report.sections.append((f'Barnabas logs of {name}', str(text)))
