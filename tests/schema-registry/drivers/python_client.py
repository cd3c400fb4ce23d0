"""Decodes the bytes of each job with confluent-kafka, and encodes the result again for the topic of the job."""
import importlib
import json
import pathlib
import sys
import tempfile

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf.json_format import MessageToDict
from grpc_tools import protoc

registry = SchemaRegistryClient({"url": sys.argv[1]})


def compiled(job):
    files = {"order.proto": job["schema"], job["dependency"]["name"]: job["dependency"]["schema"]}
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            pathlib.Path(folder, name).write_text(text)
        protoc.main(["protoc", f"-I{folder}", f"--python_out={folder}", *files])
        sys.path.append(folder)
        return importlib.import_module("order_pb2").Order


def serdes(job):
    schema = Schema(job["schema"], job["type"], [SchemaReference(**one) for one in job["references"]])
    if job["type"] == "AVRO":
        return AvroSerializer(registry, schema), AvroDeserializer(registry)
    if job["type"] == "JSON":
        return JSONSerializer(schema, registry), JSONDeserializer(None, schema_registry_client=registry)
    message = compiled(job)
    return ProtobufSerializer(message, registry), ProtobufDeserializer(message, schema_registry_client=registry)


for job in json.load(sys.stdin):
    serialize, deserialize = serdes(job)
    value = deserialize(bytes.fromhex(job["hex"]), SerializationContext(job["type"], MessageField.VALUE))
    encoded = serialize(value, SerializationContext(job["topic"], MessageField.VALUE))
    print(json.dumps({"value": value, "hex": encoded.hex()}, default=MessageToDict))
