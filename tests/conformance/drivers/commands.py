"""The protocol of all drivers: {servers, commands} as JSON on standard input, one result for each command on standard
output."""
import json
import sys


def run_commands(open_client):
    """`open_client(servers, access)` returns a function for each command. `access` has the protocol and the credentials."""
    given = json.load(sys.stdin)
    client = open_client(given["servers"], {})
    results = []
    for command in given["commands"]:
        try:
            if command["do"] == "connect":
                client = open_client(command["servers"], command["access"])
                results.append({"value": None})
                continue
            value = client[command["do"]](**{k: v for k, v in command.items() if k != "do"})
            is_unsupported = isinstance(value, dict) and "unsupported" in value
            results.append(value if is_unsupported else {"value": value})
        except Exception as error:  # noqa: BLE001 - reported as the result
            results.append({"error": f"{type(error).__name__}: {error}"})
    print(json.dumps(results))
