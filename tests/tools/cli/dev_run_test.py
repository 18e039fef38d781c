"""Tests `barnabas dev run` with real servers."""

import json
import os
import pathlib
import pty
import shutil
import signal
import socket
import subprocess
import sys
import tempfile

import programs
from harness import dev_cluster
from harness.commands import PATIENCE_S, ask, run, wait_for

RUN = ['barnabas', 'dev', 'run']
READ = 'barnabas consume t --from-beginning --exit-at-end -q -f %v'
# The shell prints the data directory and the process id of its child.
WAITING = ['--', 'sh', '-c',
           'tail -f /dev/null & echo "[\\"$BARNABAS_DEV_DATA\\", $!]"; wait']
# Prints the origin of each SIGINT. The kernel has the process id 0.
INTERRUPTED = '''
import signal
both = [signal.SIGINT, signal.SIGTERM]
signal.pthread_sigmask(signal.SIG_BLOCK, both)
print(input(), flush=True)
while (got := signal.sigwaitinfo(both)).si_signo == signal.SIGINT:
    print(got.si_pid, flush=True)
raise SystemExit(9)
'''


def line_of(process):
    line = process.stdout.readline()
    assert line, process.stderr.read()
    return json.loads(line)


def inside(ready, script):
    return run(['env', *map('='.join, ready['environment'].items()),
                'bash', '-ec', script]).stdout


class DevRunTest(programs.ProgramTest):

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix='a space ', dir=os.getcwd())
        os.environ['TEST_TMPDIR'] = self.folder

    def start(self, *words, before=(), stdin=subprocess.PIPE):
        process = self.enterContext(subprocess.Popen(
            [*before, *RUN, *words], text=True, stdin=stdin,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def assert_nothing_remains(self, pids):
        wait_for('the end of all processes',
                 lambda: all(map(dev_cluster.ended, pids)))
        wait_for('an empty folder', lambda: not os.listdir(self.folder))

    def test_eight_clusters_run_at_once_without_home(self):
        processes = [self.start('--until-stdin-closes',
                                before=['env', '-u', 'HOME']) for _ in range(8)]
        lines = [line_of(process) for process in processes]
        self.assertEqual(8, len({line['kafkaBootstrap'] for line in lines}))
        pids = [pid for line in lines
                for pid in dev_cluster.pids(line['data']).values()]
        self.assertEqual(16, len(pids))
        for process in processes:
            out, err = process.communicate(timeout=PATIENCE_S)
            self.assertEqual((0, ''), (process.returncode, out), err)
            self.assertIn('100 | ', err)
        self.assert_nothing_remains(pids)

    def test_a_nested_command_sees_only_its_own_cluster(self):
        contexts = pathlib.Path('user/.config/barnabas/contexts.yaml')
        contexts.parent.mkdir(parents=True)
        contexts.write_text('[invalid')
        script = (f'barnabas produce t -q; {READ}; '
                  'barnabas dev run -- barnabas topic create t >&2')
        done = run([
            'env', 'HOME=user', 'BARNABAS_TOKEN_FILE=missing',
            'BARNABAS_DEV_TOPICS=t:3', *RUN, '--secure', '--', 'sh', '-ec',
            script], feed='record\n')
        self.assertEqual('record', done.stdout)
        self.assertEqual(['.config'], os.listdir('user'))
        self.assertEqual('[invalid', contexts.read_text())
        self.assertEqual([], os.listdir(self.folder))

    def test_exit_codes_are_those_of_a_shell(self):
        self.assert_fails([*RUN, '--', 'absent', '-ojson'], 127, '"absent"')
        self.assert_fails([*RUN, '--', '/dev/null'], 126, 'cannot be started')
        done = run([*RUN, '--', 'sh', '-c', 'kill -9 $$'], check=False)
        self.assertEqual(137, done.returncode)
        self.assertIn("the nodes' logs:\n100 | ", done.stderr)

    def test_a_command_has_the_terminal_and_gets_each_signal_once(self):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        process = self.start('--', sys.executable, '-c', INTERRUPTED,
                             before=['setsid', '--ctty'], stdin=terminal)
        os.write(keyboard, b'42\n')
        self.assertEqual(42, line_of(process))
        # A copy of the signal would otherwise merge with the original.
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
        os.write(keyboard, b'\x03')
        self.assertEqual(0, line_of(process))
        process.send_signal(signal.SIGCONT)
        process.terminate()
        self.assertEqual('', process.communicate(timeout=PATIENCE_S)[0])
        self.assertEqual(9, process.returncode)

    def test_sigkill_leaves_nothing_behind(self):
        process = self.start(*WAITING)
        data, child = line_of(process)
        run(f'BARNABAS_DEV_DATA="{data}" barnabas dev kill --pause 100')
        pids = dev_cluster.pids(data).values()
        process.kill()
        self.assert_nothing_remains([child, *pids])

    def test_resumed_servers_end_even_without_the_cleanup_process(self):
        process = self.start('--topic', 't')
        ready = line_of(process)
        self.assertEqual('kept', inside(ready, (
            'echo kept | barnabas produce t -q; barnabas dev kill 100; '
            f'barnabas dev resume 100; {READ}')))
        self.assertIsNone(process.poll())
        pids = dev_cluster.pids(ready['data']).values()
        stat = run(f'grep -hs "(dev-run-cleanup) . {process.pid} " '
                   '/proc/[0-9]*/stat', check=False).stdout
        os.kill(int(stat.split()[0]), signal.SIGKILL)
        process.kill()
        wait_for('the end of the servers',
                 lambda: all(map(dev_cluster.ended, pids)))

    def test_the_end_of_a_node_ends_the_command_and_fails(self):
        process = self.start(*WAITING)
        data, child = line_of(process)
        pids = dev_cluster.pids(data)
        os.kill(pids[100], signal.SIGKILL)
        self.assertIn('broker 100 has ended',
                      process.communicate(timeout=PATIENCE_S)[1])
        self.assertEqual(3, process.returncode)
        self.assert_nothing_remains([child, *pids.values()])

    def test_a_node_is_killed_and_resumed_on_a_full_disk(self):
        small = ['unshare', '--mount', 'sh', '-ec',
                 'mount -t tmpfs -o size=100m none "$0"; "$@"', self.folder]
        if run([*small, 'true'], check=False).returncode:
            self.skipTest('needs the right to mount a file system')
        script = ('echo kept | barnabas produce t -q; '
                  '! cat /dev/zero > "$TEST_TMPDIR/filler"; '
                  f'barnabas dev kill 100; barnabas dev resume 100; {READ}')
        self.assertEqual(
            'kept', run([*small, *RUN, '--', 'sh', '-ec', script]).stdout)

    def test_a_failed_start_quotes_the_log_in_lines(self):
        done = run(['env', 'BARNABAS_CFG_LOG__VERBOSITY=loud', *RUN], False)
        self.assertEqual((3, ''), (done.returncode, done.stdout))
        self.assertIn('of its log:\n  barnabas-controller: ', done.stderr)
        self.assertEqual([], os.listdir(self.folder))

    def test_kept_data_has_one_user_and_opens_on_other_ports(self):
        flags = f'--data "{self.folder}"'
        with dev_cluster.temporary(flags + ' --topic t:2') as ready:
            run('echo kept | barnabas produce t')
            for verb in (f'run {flags}', f'start {flags}', 'stop', 'purge -y'):
                self.assert_fails(f'barnabas dev {verb}', 5, 'barnabas dev run')
            copy = tempfile.mkdtemp(dir=os.getcwd())
            shutil.copy(f'{self.folder}/cluster.json', copy)
            for verb in ('run --until-stdin-closes', 'start'):
                self.assert_fails(f'barnabas dev {verb} --data "{copy}"', 5,
                                  'another copy')
            self.assertEqual('kept', run(READ).stdout)
        host, port = ready['bootstrap'].split(':')
        with (socket.create_server((host, int(port))),
              dev_cluster.temporary(flags + ' --topic t')):
            self.assertEqual('kept', run(READ).stdout)
            self.assertEqual(2, len(ask('topic describe t')['partitions']))
        run(f'barnabas dev purge -y {flags}')
        self.assertFalse(os.path.exists(self.folder))

    def test_purge_deletes_only_the_objects_in_the_folder_of_the_store(self):
        store = pathlib.Path(self.folder, 'remote')
        own = {store / 'client.go', store / 'points/notes.txt'}
        (store / 'points').mkdir(parents=True)
        for path in own:
            path.write_text('text')
        flags = f'--data "{self.folder}"'
        with dev_cluster.temporary(flags):
            run('barnabas config set cluster remote.point.interval.ms=500 && '
                'barnabas topic create t -c remote.storage.enable=true && '
                'seq 3 | barnabas produce t -p 0')
            wait_for('a bundle', lambda: any(store.glob('bundles/*')))
            run('barnabas topic alter t -c local.retention.ms=1s')
            wait_for('a chunk', lambda: any(store.glob('*/0/*')))
        run(f'barnabas dev purge -y {flags}')
        self.assertEqual(own | {store / 'points'}, set(store.rglob('*')))

    def test_a_bound_broker_advertises_the_addresses_of_the_file(self):
        base = next(filter(None, map(dev_cluster.free_base, range(20))))
        file = pathlib.Path(self.folder, 'addresses')
        process = self.start('--tls', '--bind=127.0.0.2', f'--port-base={base}',
                             f'--address-file={file}')
        self.assertIn('for development', process.stderr.readline())
        self.assertIn('waiting for', process.stderr.readline())
        file.write_text(
            f'ADVERTISED=127.0.0.2:{base}\nKAFKA_ADVERTISED=host:1\n')
        ready = line_of(process)
        self.assertEqual('host:1', ready['kafkaBootstrap'])
        self.assertEqual('sent', inside(ready, (
            f'echo sent | barnabas produce t -q -b 127.0.0.2:{base}; {READ}')))
        process.terminate()
        self.assertEqual(0, process.wait(PATIENCE_S))


if __name__ == '__main__':
    programs.main()
