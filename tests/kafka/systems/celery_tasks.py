"""Celery runs its tasks while a broker fails, within the limits of the page.

The scenario also shows three of these limits. If a later Kombu removes one, the
scenario fails, and the page must change.
"""

import os
import pathlib
import re
import sys

from barnabas import Admin
from exactly_once import GRPC
from harness.commands import run
from recipe import Recipe, expect, say

SOFTWARE = ('celery',)
GROUP = 'celery-consumer-group'
# The recipe names only broker 100, so new clients need that one.
VICTIM = 101
LOG = pathlib.Path('celery.log')


def python(statements, check=True):
    return run(['python3', '-c', 'from tasks import *\n' + statements], check)


def greeted():
    return set(re.findall(r'Hello, (\w+)!', LOG.read_text('utf-8')))


def check_broker_failure(recipe, admin):
    names = {'Ann'}

    def greet(prefix):
        batch = [f'{prefix}{number}' for number in range(100)]
        names.update(batch)
        python(f'for name in {batch}: greet.delay(name)')

    greet('before')
    expect(f'broker {VICTIM} leads a partition', VICTIM in [
        part.leader for part in admin.describe_topic('celery').partitions],
        True)
    say(run(f'barnabas dev kill {VICTIM}').stderr.strip())
    greet('during')
    recipe.wait('the tasks run without the broker', greeted, names)
    say(run(f'barnabas dev resume {VICTIM}').stderr.strip())
    greet('after')
    recipe.wait(f'all {len(names)} tasks have run', greeted, names)
    recipe.wait('all tasks are committed',
                lambda: sum(admin.get_offsets(GROUP).values()), len(names))


def check_refused_task():
    run('barnabas topic create small -c max.message.bytes=10000')
    send = 'greet.apply_async(["x" * 20000], queue="small")'
    expect('the callback reports a refused task',
           'the task may not be stored' in python(send, False).stderr, True)
    python('app.conf.broker_transport_options = {}\n' + send)
    expect('the stored tasks',
           run('barnabas consume small -o start -e').stdout, '')
    say('ok: only the callback reports a refused task')


def check_default_replicas(recipe, admin):
    """Starts a worker with late acknowledgements on the new topic `late`."""
    with open('tasks.py', 'a', encoding='ascii') as file:
        print('app.conf.task_acks_late = True', file=file)
    recipe.start_server(recipe.command('celery') + ' -Q late', LOG)
    recipe.wait('the worker has created its topic', lambda: run(
        'barnabas topic describe late', check=False).returncode, 0)
    expect('the replicas of each partition', [
        len(part.replicas) for part in admin.describe_topic('late').partitions],
        [1])
    say('ok: Kombu creates a topic with one replica')


def check_early_commit(recipe, admin):
    """A task is committed before it runs, so a crash would lose it."""
    python('greet.apply_async(["Later"], queue="late", countdown=3600)\n'
           'greet.apply_async(["Now"], queue="late")')
    recipe.wait('both tasks are committed', lambda: sum(
        admin.get_offsets('late-consumer-group').values()), 2)
    expect('the tasks that have run', greeted() & {'Now', 'Later'}, {'Now'})
    say('ok: a task that still waits for its countdown is committed')


def check(cache):
    recipe = Recipe('kafka-recipes.md')
    os.environ['PYTHONPATH'] = str(cache / 'celery')
    os.symlink(cache / 'celery/bin/celery', 'bin/celery')
    os.symlink(sys.executable, 'bin/python3')
    run('barnabas dev start --brokers 3')
    recipe.run('barnabas topic create celery')
    worker = recipe.start('celery', LOG)
    recipe.run('python3')
    recipe.wait('the first task has run', greeted, {'Ann'})
    with Admin(GRPC) as admin:
        check_broker_failure(recipe, admin)
        recipe.stop(worker)
        check_refused_task()
        check_default_replicas(recipe, admin)
        check_early_commit(recipe, admin)
