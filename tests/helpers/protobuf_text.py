# SPDX-License-Identifier: Apache-2.0
"""Converts the messages of proto/ between the text format and bytes, without starting protoc for each."""
import functools
import subprocess

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

from helpers.own_names import TOP


@functools.cache
def message_class(file, name):
    files = subprocess.check_output(["protoc", f"-I{TOP}/proto", "--include_imports", "-o/dev/stdout",
                                     f"swarm/v1/{file}.proto"], timeout=60)
    pool = descriptor_pool.DescriptorPool()
    for each in descriptor_pb2.FileDescriptorSet.FromString(files).file:
        pool.Add(each)
    return message_factory.MessageFactory(pool).GetPrototype(pool.FindMessageTypeByName(f"swarm.v1.{name}"))


def encode(file, name, text):
    return text_format.Parse(text, message_class(file, name)()).SerializeToString()


def decode(file, name, data):
    return text_format.MessageToString(message_class(file, name).FromString(data))
