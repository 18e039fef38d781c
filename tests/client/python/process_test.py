"""Tests clients in programs that fork, end, drop them, or use gevent."""

import importlib.util
import os
import subprocess
import sys
import textwrap
import unittest

import barnabas
import grpc
import live_cluster
from live_cluster import PATIENCE_S, stored_values

BROKERS = {}
PRELUDE = '''
import atexit, gc, multiprocessing, os, sys, threading
from barnabas import *
from harness.commands import wait_for
ADDRESS, NAME = sys.argv[1:]

def in_child(work):
    child = multiprocessing.get_context('fork').Process(target=work)
    child.start()
    child.join(60)
    child.kill()
    assert child.exitcode == 0, child.exitcode
'''
IS_NEW = tuple(map(int, grpc.__version__.split('.')[:2])) >= (1, 80)


def setUpModule():
    BROKERS.update(
        unittest.enterModuleContext(live_cluster.start('--brokers 1')))


class ProcessTest(unittest.TestCase):

    def setUp(self):
        [self.address] = BROKERS.values()
        self.name = self._testMethodName
        self.admin = self.enterContext(barnabas.Admin(self.address))
        self.admin.create_topic(self.name, 1)

    def run_program(self, text, first='', **variables):
        environment = dict(os.environ, GRPC_VERBOSITY='NONE')
        del environment['GRPC_ENABLE_FORK_SUPPORT']
        done = subprocess.run(
            [sys.executable, '-c', first + PRELUDE + textwrap.dedent(text),
             self.address, self.name], env=environment | variables, text=True,
            capture_output=True, timeout=PATIENCE_S, check=False)
        self.assertEqual(0, done.returncode, done.stderr)
        return done

    def test_used_clients_work_on_both_sides_of_a_fork(self):
        for variables in ({}, {'GRPC_ENABLE_FORK_SUPPORT': '0'}):
            self.run_program('''
                admin, producer = Admin(ADDRESS), Producer(ADDRESS, linger=100)
                consumer = Consumer(ADDRESS, NAME, group=NAME)
                reader = Reader(ADDRESS, NAME)
                reader.seek('end')
                buffered = producer.send(NAME, 'parent')
                closed = Producer(ADDRESS)
                closed.close()

                def work():
                    closed.close()
                    assert NAME in admin.list_topics()
                    producer.send(NAME, 'child')
                    producer.close()
                    assert next(iter(reader)).value == b'child'
                    with consumer:
                        next(iter(consumer))
                    try:
                        buffered.result()
                    except Error as error:
                        assert 'fork' in error.message
                    else:
                        sys.exit(1)
                in_child(work)
                producer.close()
                # With a shared epoll set, only some runs would hang.
                if 'GRPC_ENABLE_FORK_SUPPORT' in os.environ:
                    files = os.popen(f'ls -l /proc/{os.getpid()}/fd').read()
                    assert 'pipe' in files and 'eventpoll' not in files
                ''', **variables)
        self.assertEqual(['child', 'parent'] * 2, stored_values(self.name))

    def test_a_fork_knows_all_threads_of_grpc(self):
        self.run_program('''
            import contextlib, pathlib
            from barnabas._grpc_runtime import _CORE_THREADS

            def knows_all():
                own = {each.native_id for each in threading.enumerate()}
                # A thread may end at any time.
                with contextlib.suppress(OSError):
                    names = [(task / 'comm').read_bytes() for task in
                             pathlib.Path('/proc/self/task').iterdir()
                             if int(task.name) not in own]
                    return names and all(
                        name.startswith(_CORE_THREADS) for name in names)
            admin = Admin(ADDRESS)
            admin.list_topics()
            wait_for('known names', knows_all)
            ''', GRPC_ENABLE_FORK_SUPPORT='0')

    def test_a_fork_in_a_loop_leaves_the_member_to_the_parent(self):
        for variables in ({}, {'GRPC_ENABLE_FORK_SUPPORT': '0'}):
            done = self.run_program('''
                producer = Producer(ADDRESS)
                producer.send(NAME, 'parent')

                def work():
                    consumer.close()
                    try:
                        producer.send(NAME, 'child').result()
                    except Error as error:
                        print(error)
                with Consumer(ADDRESS, NAME, group=NAME,
                              on_lost=sys.exit) as consumer:
                    for record in consumer.records(limit=1):
                        in_child(work)
                        consumer.commit()
                ''', **variables)
            self.assertRegex(done.stdout, '^$' if IS_NEW and not variables
                             else 'after this fork.*spawn')
        self.assertEqual(IS_NEW, 'child' in stored_values(self.name))

    def test_no_thread_of_new_grpcio_polls_during_a_fork(self):
        # The hook that was registered first runs last.
        done = self.run_program('''
            with Producer(ADDRESS) as producer:
                producer.send(NAME, 'a')
            with Consumer(ADDRESS, NAME, group=NAME,
                          on_lost=sys.exit) as consumer:
                for record in consumer.records(limit=1):
                    for _ in range(3):
                        in_child(consumer.close)
                    consumer.commit()
            ''', first=textwrap.dedent('''
            import os, sys, traceback

            def print_threads():
                for frame in sys._current_frames().values():
                    stack = traceback.extract_stack(frame)
                    if any(each.name == 'hold' for each in stack):
                        print('held', flush=True)
                    elif 'next_call_event' in stack[-1].line:
                        print('polls', flush=True)
            os.register_at_fork(before=print_threads)
            '''))
        # A child of an earlier grpcio does not end the inherited calls.
        self.assertEqual({'held' if IS_NEW else 'polls'},
                         set(done.stdout.split()))

    def test_clients_continue_after_forks_of_threads_and_signal_handlers(self):
        self.run_program('''
            import signal

            def fork(*_):
                if not (child := os.fork()):
                    os._exit(0)
                os.waitpid(child, 0)

            def interrupted(channel):
                signal.raise_signal(signal.SIGUSR1)
                return channel.unary_unary('/none/none').future(b'')
            signal.signal(signal.SIGUSR1, fork)
            admins = [Admin(ADDRESS) for _ in range(3)]
            for admin in admins:
                admin.list_topics()
            next(iter(_grpc_runtime._users)).start(ADDRESS, interrupted)
            with Producer(ADDRESS) as producer:
                producer.send(NAME, 'a')
            with Consumer(ADDRESS, NAME, group=NAME,
                          on_lost=sys.exit) as consumer:
                for record in consumer.records(limit=1):
                    threads = [threading.Thread(
                        target=lambda: [fork() for _ in range(10)])
                        for _ in range(4)]
                    for thread in threads:
                        thread.start()
                    for thread in threads:
                        thread.join()
                    consumer.commit()
            assert all(NAME in admin.list_topics() for admin in admins)
            ''', first='from barnabas import _grpc_runtime')

    def test_records_are_sent_when_a_program_or_worker_ends(self):
        done = self.run_program('''
            def send(value):
                global kept
                kept = Producer(ADDRESS, linger=100)
                kept.send(NAME, value)

            def send_late():
                threading.main_thread().join()
                send('thread')
            in_child(lambda: send('worker'))
            in_child(lambda: threading.Thread(target=send_late).start())
            send('main')
            atexit.register(kept.send, NAME, 'atexit')
            ''')
        self.assertEqual('', done.stderr)
        self.assertEqual(['worker', 'thread', 'main', 'atexit'],
                         stored_values(self.name))

    def test_records_that_are_not_stored_at_the_end_are_reported(self):
        done = self.run_program('''
            def work():
                global kept
                kept = Producer(ADDRESS, linger=100, request_timeout=1)
                kept.send(NAME, 'a')
                Admin(ADDRESS).delete_topic(NAME)
            Producer(ADDRESS).send(NAME, bytes(9 << 20))
            wait_for('the end of its threads', lambda: not any(
                each.name.startswith('barnabas')
                for each in threading.enumerate()))
            in_child(work)
            ''')
        self.assertIn('dropped without close, and records have failed',
                      done.stderr)
        self.assertIn('records that are not acknowledged (1)', done.stderr)

    def test_dropped_clients_end_their_threads_and_leave_the_group(self):
        self.run_program('''
            class Service:
                def __init__(self):
                    self.consumer = Consumer(ADDRESS, NAME, group=NAME,
                                             on_assigned=self.note)
                def note(self, partitions):
                    pass
            Producer(ADDRESS, linger=100).send(NAME, 'a')
            list(Service().consumer.records(limit=1))
            next(iter(Reader(ADDRESS, NAME)))
            gc.collect()
            wait_for('one thread', lambda: threading.active_count() == 1)
            assert not Admin(ADDRESS).describe_group(NAME).members
            ''')
        self.assertEqual({(self.name, 0): 1}, self.admin.get_offsets(self.name))

    @unittest.skipUnless(importlib.util.find_spec('gevent'), 'needs gevent')
    def test_clients_work_under_gevent(self):
        done = self.run_program('''
            import gevent

            def consume(group):
                with Consumer(ADDRESS, NAME, group=group) as consumer:
                    return next(iter(consumer)).value
            # They need more threads than the pool of gevent has by default.
            waiting = [gevent.spawn(consume, f'{NAME}{number}')
                       for number in range(12)]
            producer = Producer(ADDRESS, linger=100)
            producer.send(NAME, 'a', on_delivery=repr)
            producer.flush()
            assert {each.get() for each in waiting} == {b'a'}
            with Reader(ADDRESS, NAME, end='end') as reader:
                assert len(list(reader)) == 1
            producer.send(NAME, 'unflushed')
            ''', first='from gevent import monkey; monkey.patch_all()')
        self.assertEqual('', done.stderr)
        self.assertEqual(['a', 'unflushed'], stored_values(self.name))


if __name__ == '__main__':
    unittest.main(verbosity=2)
