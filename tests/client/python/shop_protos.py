"""Compiles the Protobuf files of the schema tests into a temporary folder."""

import importlib
import subprocess
import sys

from live_cluster import TEMPORARY

FOLDER = TEMPORARY / 'protos'
_FILES = {
    'unit': 'enum Unit { EUR = 0; CHF = 1; }',
    'money': '''import "unit.proto";
        message Money { int64 in_cents = 1; Unit unit = 2; }''',
    'order': '''import "money.proto";
        import "google/protobuf/timestamp.proto";
        import "google/protobuf/wrappers.proto";
        message Order {
          string item = 1;
          Money price = 2;
          google.protobuf.Timestamp at = 3;
          map<int32, Money> parts = 4;
          repeated uint64 codes = 5;
          optional bytes seal = 6;
          Order earlier = 7;
          google.protobuf.BoolValue paid = 8;
          message Key { int32 number = 1; }
        }
        message Refund { string item = 1; }''',
}

FOLDER.mkdir()
for name, text in _FILES.items():
    (FOLDER / f'{name}.proto').write_text(
        f'syntax = "proto3"; package shop; {text}')
subprocess.run('protoc --python_out=. *.proto', shell=True, cwd=FOLDER,
               check=True)
sys.path.append(str(FOLDER))
_order = importlib.import_module('order_pb2')
Order, Refund = _order.Order, _order.Refund
