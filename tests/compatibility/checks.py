"""Checks of a cluster that was started on the data of an earlier version."""

import glob
import os
import shlex

from harness import dev_cluster
from harness.commands import PATIENCE_S, ask, output


def barnabas(command, check=True):
    return output('barnabas', *command.split(), check=check)


def cluster(data, *flags, program='barnabas'):
    return dev_cluster.running(shlex.join(['--data', data, *flags]), program)


def await_health():
    barnabas('cluster health --exit-when-healthy --timeout %ds' % PATIENCE_S)


def raise_level():
    """Raises the feature "metadata" to its highest level, and returns it."""
    # `dev start` may have raised it already.
    barnabas('cluster features upgrade metadata -y', check=False)
    feature, = [each for each in ask('cluster features')['features']
                if each['name'] == 'metadata']
    assert feature['level'] == feature['maxLevel'], feature
    return feature['level']


def check_undamaged(data):
    """All logs must be intact, nothing set aside, and the cluster healthy."""
    await_health()
    barnabas('partition verify --all')
    barnabas('cluster health')
    aside = glob.glob(os.path.join(glob.escape(data), '*/data/set-aside/*'))
    assert not aside, 'these logs were set aside: %s' % aside
