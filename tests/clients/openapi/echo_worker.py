"""The worker of the app `remote`, which returns every kind of value. echo_worker.py HOST:PORT"""

import sys

from minimal_worker import Worker


def fields(**types):
    return {name: {"type": kind} for name, kind in types.items()}


COLOUR = {"enum": ["red", "green"]}
PART = {"struct": "Part"}
TICKET = {"ticket": {"type": "uint64", "required": True}}
VALUES = {
    **fields(low="int64", high="int64", count="uint32", tiny="int8", flag="bool", real="double",
             text="string", data="bytes", pause="duration_ms", shade=COLOUR,
             tint={"optional": COLOUR}, spare={"optional": PART},
             notes={"list": {"optional": "string"}}, named={"map": PART},
             blank={"optional": "json"}, mixed={"list": "json"}),
    **TICKET,
    "limit": {"type": {"optional": "int32"}, "default": 7},
    "extra": {"type": "json", "default": {"a": 1}},
}
DESCRIBED = {
    "structs": {"Part": fields(name="string", inner={"list": PART}), "Values": VALUES,
                "Issued": TICKET},
    "actors": {"Box": {
        "fields": fields(ticket="uint64"), "indexes": ["ticket"], "event": {"struct": "Issued"},
        "handlers": {
            "store": {"kind": "api", "params": VALUES, "result": {"struct": "Values"}},
            "issue": {"kind": "api", "params": TICKET, "result": "uint64"},
            "fail": {"kind": "api"},
            "touch": {"kind": "api"},
            "mean": {"kind": "query", "params": fields(sum="double", count="int32"),
                     "result": "double"},
            "echo": {"kind": "query", "params": fields(value="json"), "result": "json"},
        }}},
}
HANDLERS = {
    "store": lambda p: {"value": p},
    "issue": lambda p: {"value": p["ticket"], "state": p,
                        "actions": [{"do": "publish", "event": p}]},
    "fail": lambda p: {"reject": "no"},
    "touch": lambda p: {},
    "mean": lambda p: {"value": p["sum"] / p["count"] if p["count"] else "NaN"},
    "echo": lambda p: {"value": p["value"]},
}


class EchoWorker(Worker):
    def __init__(self, endpoint):
        super().__init__("remote", 1, [endpoint])
        self.body = DESCRIBED

    def run_turn(self, turn):
        return {"id": turn["id"],
                "results": [HANDLERS[item["name"]](item["params"]) for item in turn["items"]]}


if __name__ == "__main__":
    EchoWorker(sys.argv[1]).run()
