"""Signs up a tenant of the message log, and uses it. TROUPE_ENDPOINTS names the nodes."""

import troupe

with troupe.Client() as client:
    client.create_tenant("log", "umbrella")
    orders = client.ref("log/topic", "umbrella/orders")
    for text in ("tea", "milk"):
        orders.call("append", text=text)
    for record in orders.call("fetch", consumer="billing"):
        print(record["offset"], record["text"])
        orders.call("commit", consumer="billing", to=record["offset"])
    print("left:", orders.call("fetch", consumer="billing"))
