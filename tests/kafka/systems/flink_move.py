"""Flink resumes on Barnabas from savepoints of Kafka, with two connectors.

A savepoint names the transaction that the sink had open, and only Kafka knows
that transaction. The jobs take the two ways that the manual describes: an idle
job has no transaction, and a busy job gives up the state of its sink.
"""

import pathlib

from exactly_once import check_settled
from harness.commands import run
from mirrored import BARNABAS, Purchases, counts, from_kafka, totals
from recipe import PATIENCE_S, Recipe, expect, say
from software import HERE

SOFTWARE = ('flink-1', 'flink')


class Job:
    """Counts the purchases. Its name is also its topic and its folder."""

    def __init__(self, recipe, jars, busy):
        self.name = f'{jars.name}-{"busy" if busy else "idle"}'
        self.busy = busy
        self._recipe, self._jars = recipe, jars
        self._folder = pathlib.Path(self.name).absolute()
        self._folder.mkdir()

    def _start(self, address, new_sink):
        # Without a checkpoint, the transaction is open at the savepoint.
        pause = '1h' if self.busy else '1s'
        settings = [f'execution.checkpointing.{key}={pause}'
                    for key in ('interval', 'min-pause')]
        settings += [f'execution.state-recovery.path={savepoint}'
                     for savepoint in self._folder.glob('savepoint-*')]
        if new_sink:
            settings += ['execution.state-recovery.ignore-unclaimed-state=true']
        return self._recipe.start_server(
            f"java -Xmx768m -cp '{self._jars.name}:{self._jars}/*' FlinkCounts "
            f'{address} {self._folder} {"new-sink" if new_sink else "sink"} ' +
            ' '.join(settings), f'{self.name}.log')

    def _await_exit(self, process, code):
        expect('the exit code of Flink', process.wait(PATIENCE_S), code)
        self._recipe.kill(process)

    def count(self, address, wanted, new_sink=False):
        """Runs until the totals are `wanted`, and stops with a savepoint."""
        process = self._start(address, new_sink)
        isolation = 'read_uncommitted' if self.busy else 'read_committed'
        self._recipe.wait(f'{self.name} has the totals at {address}',
                          lambda: totals(address, self.name, isolation), wanted)
        (self._folder / 'stop').touch()
        self._await_exit(process, 0)

    def fail_with_the_old_sink(self):
        self._await_exit(self._start(BARNABAS, new_sink=False), 1)
        log = pathlib.Path(f'{self.name}.log').read_text()
        expect('the error of the manual is in the log',
               'InvalidPidMappingException' in log, True)
        say(f'ok: {self.name} does not start with the state of its sink')


def check(cache):
    recipe, purchases = Recipe('kafka-recipes.md'), Purchases()
    for name in SOFTWARE:
        run(f"javac -proc:none -cp '{cache / name}/*' -d {name} "
            f'{HERE}/FlinkCounts.java')
    jobs = [Job(recipe, cache / name, busy)
            for name in SOFTWARE for busy in (False, True)]
    with from_kafka(recipe) as move:
        move.create_topics('purchases', *(job.name for job in jobs))
        purchases.write(move.kafka)
        purchases.write(move.kafka)
        for job in jobs:
            job.count(move.kafka, purchases.totals())
        purchases.write(move.kafka)
    purchases.write(BARNABAS)
    for job in jobs:
        if job.busy:
            job.fail_with_the_old_sink()
        job.count(BARNABAS, purchases.totals(), new_sink=job.busy)
        check_settled(recipe, job.name)
        expect(f'the counts of {job.name}', counts(BARNABAS, job.name), {
            product: list(range(1, total + 1))
            for product, total in purchases.totals().items()})
        say(f'ok: {job.name} has counted each purchase once')
