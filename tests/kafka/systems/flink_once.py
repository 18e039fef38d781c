"""Flink's sink is restored between checkpoint and commit, with two connectors.

The restored job must commit the transaction of the dead one. The broker that
coordinates this transaction is killed in between.
"""

import pathlib

from exactly_once import BROKERS, KAFKA, check_settled, restart_broker, values
from harness.commands import ask, run
from recipe import PATIENCE_S, Recipe, expect, say
from software import HERE

SOFTWARE = ('flink-1', 'flink')
HALTED = 9


def copy_with(recipe, jars):
    name = jars.name
    output, folder = f'{name}-out', pathlib.Path(name).absolute()
    folder.mkdir()
    run(f'barnabas topic create {name} {output} -p 3')
    run(f"javac -proc:none -cp '{jars}/*' -d {name}-job {HERE}/CopyOnce.java")
    written = []

    def write():
        lines = [f'{len(written) + number:07}' for number in range(20000)]
        written.extend(lines)
        run(f'barnabas produce {name}', feed='\n'.join(lines))

    def start():
        checkpoint = max(folder.glob('*/chk-*/_metadata'), default='',
                         key=lambda file: int(file.parent.name[4:]))
        return recipe.start_server(
            f"java -cp '{name}-job:{jars}/*' CopyOnce {KAFKA} {name} {output} "
            f'{folder} {checkpoint}', f'{name}.log')

    for broker in BROKERS:
        write()
        (folder / 'halt').touch()
        job = start()
        expect('the exit code of Flink', job.wait(PATIENCE_S), HALTED)
        recipe.kill(job)
        pending = ask('txn list --open').get('transactions', [])
        expect('a transaction is open', bool(pending), True)
        say(f'Flink has halted before the commit of {len(pending)}')
        restart_broker(pending[0]['coordinatorId'])

        (folder / 'halt').unlink()
        job = start()
        recipe.wait('the restored job has copied all',
                    lambda: len(values(output)) >= len(written))
        write()
        restart_broker(broker)
        recipe.kill(job)
    job = start()
    recipe.wait(f'the output has each of the {len(written)} records once',
                lambda: values(output) == written)
    check_settled(recipe, output)
    recipe.stop(job)
    expect('the output', values(output), written)


def check(cache):
    recipe = Recipe('kafka-recipes.md')
    run('barnabas dev start --brokers 3')
    for name in SOFTWARE:
        connector, = (cache / name).glob('flink-connector-kafka-*.jar')
        say(connector.name)
        copy_with(recipe, cache / name)
