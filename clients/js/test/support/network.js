import { createHmac } from "node:crypto";
import { HttpTransportType, HubConnectionBuilder, LogLevel } from "@microsoft/signalr";

const RECORD_END = "\u001e";
const DAY_MS = 86_400_000;

export const sleep = milliseconds => new Promise(resolve => setTimeout(resolve, milliseconds));
export const encode = message => JSON.stringify(message) + RECORD_END;
export const decode = text => String(text).split(RECORD_END).filter(Boolean).map(record => JSON.parse(record));
export const errorText = (method, code) =>
  `An unexpected error occurred invoking '${method}' on the server. ${code}HubException: Rejected.`;

export function signToken(secret, claims) {
  const signed = [{ alg: "HS256" }, claims].map(part => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${signed}.${createHmac("sha256", secret).update(signed).digest("base64url")}`;
}

/** The path between a real SignalR client and a server, which records the traffic and injects faults. */
export class Network {
  /** The client's calls and the server's events, each as [name, ...arguments]. */
  calls = [];
  events = [];

  /** What happens to the next calls: { code } rejects one, and {} loses it. With `method`, other calls pass. */
  faults = [];

  /** The delay of the server's messages, in milliseconds. They stay in order. */
  latency = 0;

  /** Whether new sockets never open. */
  isUnreachable = false;

  /** How many of the next sockets are rejected, as with HTTP 503. */
  rejectedSockets = 0;
  sockets = [];

  /** @param server Has connect(token, { receive, closed, query }), which returns { send, close }. */
  constructor(server) {
    this.server = server;
  }

  /** The views that the server was asked to watch on the current socket, and not to unwatch. */
  get openViewIds() {
    return this.sockets.at(-1).openViewIds;
  }

  drop() {
    this.sockets.forEach(socket => socket.close());
  }

  /** Asks the client to move, as a draining node does. */
  askToMove() {
    const socket = this.sockets.findLast(({ readyState }) => readyState === 1);
    if (socket) {
      socket.isAskedToMove = true;
      socket.emit("presence_move");
    }
  }

  /** Returns a URL for a client that builds its own connections, which then use this network. */
  serveUrl() {
    const url = `http://hub/${networks.size}`;
    networks.set(url, this);
    globalThis.signalR = { HttpTransportType, LogLevel, HubConnectionBuilder: NetworkHubBuilder };
    return url;
  }

  get WebSocket() {
    return Object.assign(Socket.bind(null, this), { OPEN: 1 });
  }

  buildHub(accessTokenFactory) {
    const { WebSocket } = this;
    return new HubConnectionBuilder()
      .withUrl("http://hub", { skipNegotiation: true, transport: HttpTransportType.WebSockets, WebSocket, accessTokenFactory })
      .withServerTimeout(DAY_MS)
      .withKeepAliveInterval(DAY_MS)
      .configureLogging(LogLevel.None)
      .build();
  }
}

const networks = new Map();

class NetworkHubBuilder {
  withUrl(url, { accessTokenFactory }) {
    return { configureLogging: () => ({ build: () => networks.get(url).buildHub(accessTokenFactory) }) };
  }
}

class Socket {
  readyState = 0;
  isDead = false;
  isAskedToMove = false;
  openViewIds = new Set();
  #network;
  #peer;
  #inbox = [];

  constructor(network, url, _protocols, { headers } = {}) {
    this.#network = network;
    network.sockets.push(this);
    this.query = new URL(url).searchParams;
    if (network.rejectedSockets > 0) {
      network.rejectedSockets--;
      this.close();
    } else if (!network.isUnreachable) {
      this.#later(() => {
        this.readyState = 1;
        this.onopen({});
      });
      this.#peer = network.server.connect(headers?.Authorization.slice("Bearer ".length) ?? this.query.get("access_token"), {
        receive: message => this.#receive(message),
        closed: () => this.#later(() => this.close()),
        query: this.query,
      });
    }
  }

  emit(target, ...args) {
    this.#receive({ type: 1, target, arguments: args });
  }

  send(text) {
    for (const message of this.isDead ? [] : decode(text)) {
      const { target, invocationId } = message;
      if (target) {
        this.#network.calls.push([target, ...message.arguments]);
      }

      const fault = target && this.#takeFault(target);
      if (!fault) {
        this.#recordView(target, message.arguments?.[0]);
        this.#peer.send(message);
      } else if (fault.code !== undefined) {
        this.#receive({ type: 3, invocationId, error: errorText(target, fault.code) });
      }
    }
  }

  close() {
    if (this.readyState !== 3) {
      this.readyState = 3;
      this.#peer?.close();
      setTimeout(() => this.onclose({ code: 1006, wasClean: false }));
    }
  }

  #recordView(method, id) {
    if (method === "WatchPresenceView") {
      this.openViewIds.add(id);
    } else if (method === "UnwatchPresenceView") {
      this.openViewIds.delete(id);
    }
  }

  #takeFault(target) {
    const [fault] = this.#network.faults;

    // The server answers the first calls without the authorizer, and the last fault would tell the client that it has left.
    const isImpossible = /^Enable|^presence\.probe$/.test(target) || (target === "Leave" && fault?.code === "NotJoined");
    return !isImpossible && (fault?.method ?? target) === target && this.#network.faults.shift();
  }

  #receive(message) {
    const data = encode(message);
    this.#later(() => {
      if (message.target) {
        this.#network.events.push([message.target, ...message.arguments]);
      }

      this.onmessage({ data });
    });
  }

  /** With latency, messages arrive in batches, so that the client handles several before any of its promises continues. */
  #later(action) {
    const { latency } = this.#network;
    this.#inbox.push(action);
    setTimeout(() => this.#inbox.splice(0, latency > 0 ? Infinity : 1).forEach(next => this.readyState !== 3 && next()), latency);
  }
}
