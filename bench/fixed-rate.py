"""Sends GET and SET at random times without waiting for replies, and prints percentiles of their latency in µs.

Node cannot do this: it can neither sleep for microseconds nor read the kernel's time of arrival, so its own pauses would
make most of the tail. The only argument is a JSON object: see latency.ts.
"""
import collections, ctypes, gc, json, random, select, socket, struct, sys, time

SO_TIMESTAMPNS, PR_SET_TIMERSLACK = 35, 29
PATIENCE_SECONDS = 30
load = json.loads(sys.argv[1])
chance = random.Random(load['seed'])
VALUE = 'x' * load['valueBytes']


def new_request():
    words = ['GET', f"key:{chance.randrange(load['keys']):012}"]
    if chance.random() < load['writes']:
        words = ['SET', words[1], VALUE]
        if load['ttlMs'] and chance.random() < 0.5:
            words += ['PX', str(chance.randint(1, load['ttlMs']))]
    return (f'*{len(words)}\r\n' + ''.join(f'${len(word)}\r\n{word}\r\n' for word in words)).encode()


class Connection:
    def __init__(self):
        self.socket = socket.create_connection(('127.0.0.1', load['port']))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self.socket.sendall(b'PING\r\n')
        self.socket.recv(64)
        self.sent_at = collections.deque()
        self.rest = b''

    def read(self):
        data, notes, _, _ = self.socket.recvmsg(65536, 64)
        if not data:
            sys.exit('The server has closed a connection')
        seconds, nanoseconds = struct.unpack('ll', notes[0][2]) if notes else (0, time.time_ns())
        *lines, self.rest = (self.rest + data).split(b'\r\n')
        for line in lines:
            if line.startswith(b'-'):
                sys.exit(line.decode())
            if line == b'$-1' or not line.startswith(b'$'):
                latencies.append(seconds * 10**9 + nanoseconds - self.sent_at.popleft())


def read_replies(seconds):
    ready = poller.poll(seconds)
    for descriptor, _ in ready:
        by_descriptor[descriptor].read()
    return ready


connections = [Connection() for _ in range(load['connections'])]
by_descriptor = {one.socket.fileno(): one for one in connections}
poller = select.epoll()
for descriptor in by_descriptor:
    poller.register(descriptor, select.EPOLLIN)
plan = [
    (chance.expovariate(load['perSecond']), chance.choice(connections), new_request())
    for _ in range(load['perSecond'] * load['seconds'])
]
latencies = []
gc.disable()
ctypes.CDLL(None).prctl(PR_SET_TIMERSLACK, 1, 0, 0, 0)

due = time.monotonic()
for gap, connection, request in plan:
    due += gap
    read_replies(0)
    if (wait := due - time.monotonic()) > 0:
        time.sleep(wait)
    connection.sent_at.append(time.time_ns())
    connection.socket.sendall(request)
while len(latencies) < len(plan):
    if not read_replies(PATIENCE_SECONDS):
        sys.exit('Replies are missing')

latencies.sort()
print(json.dumps([latencies[int(len(plan) * percent / 100)] / 1000 for percent in load['percentiles']]))
