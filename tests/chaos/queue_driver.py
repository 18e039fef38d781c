"""Runs workers of the Python package, each in a process of its own.

tests/kafka/drivers/README.md describes the options and events of a worker.
Here the events also have the `pid`, and the further action `kill` kills the
worker. A killed worker is replaced. Further options:

* `processes`, `job_ms`: the number of workers, and the time of each job.
* `repaired`: the workers accept every record.
* `quiet`: they print events only for the action `hold`.

Each line of the input is the name of a signal and a number of workers that get
it. The end of the input stops all workers, which then accept a held record.
"""

import ctypes
import json
import logging
import multiprocessing
import os
import random
import select
import signal
import sys
import threading
import time

import barnabas
from package_driver import CONNECTION, OPTIONS, TIMEOUT_S

PR_SET_PDEATHSIG = 1
CHECK_S = 0.1
STOPPED = threading.Event()


class PlannedError(Exception):
    pass


def emit(kind, **fields):
    """With one call of `write`, the lines of the processes do not mix."""
    os.write(1, json.dumps({'event': kind, 'pid': os.getpid(),
                            'time': time.monotonic_ns(), **fields}).encode() +
             b'\n')


def action_of(job):
    steps = job.value.partition(b' ')[0].decode().split(',')
    step = steps[min(job.delivery_count, len(steps)) - 1]
    return step if not OPTIONS.get('repaired') and step in (
        'release', 'reject', 'hold', 'kill') else 'accept'


def handle(worker, job):
    action = action_of(job)
    if OPTIONS.get('quiet') and action == 'accept':
        job.accept()
        return
    place = {'topic': job.topic, 'partition': job.partition}
    emit('delivery', **place, offset=job.offset, value=job.value.decode(),
         key=job.key and job.key.decode(), count=job.delivery_count,
         action=action)
    with job:
        STOPPED.wait(None if action == 'hold'
                     else OPTIONS.get('job_ms', 0) / 1000)
        if action == 'kill':
            os.kill(os.getpid(), signal.SIGKILL)
        elif action == 'reject':
            job.reject(f'planned for {job.offset}')
        elif action == 'release':
            raise PlannedError(f'planned for {job.offset}')
    worker.flush(TIMEOUT_S)
    if job.error:
        emit('refused', message=str(job.error))
    else:
        emit('settled', **place, offsets=[job.offset])


def await_cluster(worker):
    """A new worker gives up soon while all brokers are down."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            for job in worker.jobs(limit=1):
                handle(worker, job)
            return
        except barnabas.UnavailableError:
            if time.monotonic() >= deadline:
                raise


def work():
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    logging.basicConfig(format='%(asctime)s %(process)d %(message)s')
    logging.getLogger('barnabas').addFilter(lambda line: not (
        line.exc_info and line.exc_info[0] is PlannedError))
    # The workers begin at different brokers.
    random.shuffle(CONNECTION['bootstrap'])
    try:
        with barnabas.Worker(**CONNECTION, queue=OPTIONS['queue'],
                             records_max=OPTIONS.get('records_max', 1),
                             reconnect_timeout=TIMEOUT_S) as worker:
            def await_stop():
                signal.sigwait([signal.SIGTERM])
                worker.stop()
                STOPPED.set()
            threading.Thread(target=await_stop, daemon=True).start()
            await_cluster(worker)
            for job in worker:
                handle(worker, job)
    except Exception as failure:
        emit('error', message=repr(failure))
        raise


def supervise():
    def start():
        process = multiprocessing.get_context('fork').Process(target=work)
        process.start()
        return process

    # The workers inherit the mask.
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    workers = [start() for _ in range(OPTIONS['processes'])]
    with open(0, 'rb', buffering=0, closefd=False) as lines:
        while True:
            for index, worker in enumerate(workers):
                if worker.exitcode == -signal.SIGKILL:
                    emit('killed')
                    workers[index] = start()
            if any(worker.exitcode not in (None, -signal.SIGKILL)
                   for worker in workers):
                emit('error', message='a worker has ended')
                break
            if not select.select([lines], [], [], CHECK_S)[0]:
                continue
            if not (words := lines.readline().decode().split()):
                break
            for worker in random.sample(workers, int(words[1])):
                # The id stays reserved until `exitcode` has seen the end.
                if worker.exitcode is None:
                    os.kill(worker.pid, signal.Signals[words[0]])
    for worker in workers:
        worker.terminate()
    for worker in workers:
        worker.join()
    return any(each.exitcode not in (0, -signal.SIGKILL) for each in workers)


if __name__ == '__main__':
    sys.exit(supervise())
