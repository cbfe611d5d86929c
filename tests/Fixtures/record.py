#!/usr/bin/env python3
"""Records what a node program stores and sends: record.py OrleansKv.Silo.dll FOLDER [COMMAND...]

Runs three nodes, with a relay between A and B, writes the keys that FixtureTests expects, and kills the nodes. COMMAND
runs before that, with the connection string of the membership in place of {}.
"""
import glob, gzip, json, os, shutil, socket, subprocess, sys, tempfile, threading, time, urllib.request, uuid

program, folder, command = sys.argv[1], sys.argv[2], sys.argv[3:]
home = tempfile.mkdtemp()
held = [socket.create_server(("127.0.0.1", 0)) for _ in range(13)]
ports = [listener.getsockname()[1] for listener in held]
relay, connections = held.pop(), []
for listener in held:
    listener.close()


def copy(source, target, seen):
    try:
        while data := source.recv(65536):
            seen += data
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)
    except OSError:
        pass


def pass_on():
    while True:
        a, _ = relay.accept()
        try:
            b = socket.create_connection(("127.0.0.1", ports[5]))
        except OSError:
            a.close()
            continue
        connections.append((bytearray(), bytearray()))
        for way in (a, b, connections[-1][0]), (b, a, connections[-1][1]):
            threading.Thread(target=copy, args=way, daemon=True).start()


def start(name):
    kinds = "http", "peer", "silo", "gateway"
    nodes = {n: {k: f"127.0.0.1:{ports[4 * i + j]}" for j, k in enumerate(kinds)} for i, n in enumerate("ABC")}
    if name == "A":
        nodes["B"]["peer"] = f"127.0.0.1:{ports[12]}"
    with open(f"{home}/{name}.json", "w") as file:
        json.dump({"nodes": nodes, "membership": {"invariant": "System.Data.SQLite", "connectionString": members}}, file)
    arguments = ["--config", f"{home}/{name}.json", "--node", name, "--data", f"{home}/{name}"]
    return subprocess.Popen(["dotnet", program, *arguments], stdout=subprocess.DEVNULL)


def send(method, target, body=None, kind="text/plain", age=None, has_id=True, receipt=None):
    """Repeats the request until the cluster takes it. RECEIPT is an idempotency key that keeps a receipt."""
    headers = {"Content-Type": kind}
    if receipt:
        headers["Idempotency-Key"] = receipt
    elif has_id:
        headers |= {"Idempotency-Key": str(uuid.uuid4()), "Idempotency-Receipt": "none"}
    if age:
        headers["Idempotency-Age"] = age
    for _ in range(300):
        try:
            request = urllib.request.Request(f"http://127.0.0.1:{ports[0]}/{target}", body, headers, method=method)
            return urllib.request.urlopen(request).read()
        except urllib.error.URLError as error:
            if getattr(error, "code", 503) < 500:
                raise
            time.sleep(0.2)
    sys.exit(f"{method} {target} failed")


def frames(stream):
    """What follows the upgrade, up to the last whole frame."""
    data, end = stream[stream.index(b"\r\n\r\n", stream.index(b"orleanskv-frames")) + 4:], 0
    while (after := end + 8 + int.from_bytes(data[end:end + 4], "little")) <= len(data):
        end = after
    return data[:end]


members = f"Data Source={home}/membership.db"
threading.Thread(target=pass_on, daemon=True).start()
processes = [start(name) for name in "ABC"]
try:
    send("PUT", "cleared", b"before the clear")
    while json.loads(send("GET", "_/cluster")).get("featureLevel") == 1:
        time.sleep(0.2)
    send("POST", "clear", has_id=False)
    send("PUT", "json", b'{"value":{"a": [1.50]}}', "application/json")
    send("PUT", "bytes", bytes(range(256)), "image/png")
    send("PUT", "k%C3%A9y?ttl=3000000000", b"expires")
    send("POST", "counter?op=increment&by=-65")
    send("PUT", "deleted", b"before the delete")
    send("DELETE", "deleted")
    level = json.loads(send("GET", "_/cluster")).get("featureLevel", 1)
    if level >= 3:
        for job in b"first", b"second":
            send("POST", "_/push?prefix=jobs/", job)
        send("POST", "_/take?prefix=jobs/")
    if level >= 4:
        time.sleep(10)  # a repeat is refused if its first attempt may be older than the clear
        send("PUT", "repeated", b"once", age="0.1")
    if level >= 5:
        send("PUT", "_/history/policies?prefix=kept/&count=3&age=300000000", has_id=False)
        for value in b"one", b"two":
            send("PUT", "kept/a", value)
        for key in "abcdef":  # some are B's
            send("POST", "_/txn", json.dumps({"then": [{"op": "put", "key": key, "value": 1}]}).encode(),
                 "application/json")
            for _ in range(3):
                send("GET", key)
        send("GET", "_/keys?count=true")
        send("GET", "_/backup?snapshot")
    if level >= 6:
        for job in b"dead", b"claimed", b"due":
            send("POST", "_/push?prefix=mail/", job)
        send("POST", "_/push?prefix=mail/&delay=600000", b"delayed")
        send("POST", "_/nack?receipt=" + json.loads(send("POST", "_/claim?prefix=mail/&maxAttempts=1"))["receipt"])
        claim = json.loads(send("POST", "_/claim?prefix=mail/&lease=300"))
        send("POST", f"_/extend?receipt={claim['receipt']}&lease=600000")
        send("POST", "paid?op=increment&by=7", receipt="payment")
        send("PUT", "_/history/policies?prefix=audited/&count=1", receipt="policy")
        puts = [{"op": "put", "key": f"batch/{i}", "value": i} for i in range(20)]
        send("POST", "_/batch", json.dumps({"operations": puts}).encode(), "application/json", has_id=False)
        send("GET", "_/keys?consistency=snapshot")
        send("PUT", "last", b"only in the log")
    send("GET", "_/keys")
    if command:
        subprocess.run([members if word == "{}" else word for word in command], check=True)
    time.sleep(3)  # A catches up
finally:
    for process in processes:
        process.kill()
        process.wait()

unwanted = shutil.ignore_patterns("LOG*", "LOCK", "OPTIONS-*", "store.lock", "store.ballast", "*-shm")
shutil.copytree(f"{home}/A", f"{folder}/data", ignore=unwanted)
for segment in glob.glob(f"{folder}/data/store/*.wal"):  # mostly zeros, because each commit takes a whole page
    with open(segment, "rb") as plain, open(f"{segment}.gz", "wb") as packed:
        packed.write(gzip.compress(plain.read(), mtime=0))
    os.remove(segment)
asked, answered = max((c for c in connections if b"orleanskv-frames" in c[1]), key=lambda c: len(c[0]))
head, _, rest = next(c[0] for c in reversed(connections) if c[0].startswith(b"POST")).partition(b"\r\n\r\n")
length = int(head.lower().split(b"content-length: ")[1].split(b"\r")[0])
for name, content in ("hello", rest[:length]), ("requests", frames(asked)), ("replies", frames(answered)):
    with open(f"{folder}/{name}.bin", "wb") as file:
        file.write(content)
shutil.rmtree(home)
