"""sarama reads back ACLs, quotas and users as Terraform's provider does."""

import os
import subprocess

import secured
import software
from kafka import installed

SOFTWARE = ()


def check(_cache):
    # The module and the flags are those of the drivers, to share their cache.
    subprocess.run([
        'env', f'PATH={installed.search_path("go")}', 'GOPROXY=off',
        'CGO_ENABLED=0', f'GOMODCACHE={installed.GO_MODULES}',
        f'GOCACHE={installed.GO_BUILD_CACHE}', 'go', 'build', '-trimpath',
        '-gcflags=all=-N -l -dwarf=false', '-o', os.path.abspath('calls'),
        software.HERE / 'terraform.go'],
        cwd=software.HERE.parent / 'drivers/go', check=True)
    secured.start()
    subprocess.run(['./calls', '127.0.0.1:9092', 'ops', secured.PASSWORD],
                   check=True)
