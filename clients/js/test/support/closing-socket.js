const RECORD_END = "\u001e";

/** A WebSocket to a hub that accepts every call. The test can put it into the closing state, which raises no event until it has closed. */
export class ClosingSocket {
  static OPEN = 1;
  static sockets = [];
  readyState = ClosingSocket.OPEN;
  calls = [];

  constructor() {
    ClosingSocket.sockets.push(this);
    setImmediate(() => this.onopen({}));
  }

  send(text) {
    for (const { protocol, type, target, arguments: args, invocationId } of text.split(RECORD_END).filter(Boolean).map(record => JSON.parse(record))) {
      if (protocol) {
        this.#receive({});
      } else if (type === 1 && !/^(Enable|Identify)/.test(target)) {
        this.calls.push([target, ...args]);
        this.#receive({ type: 3, invocationId, result: `${this.calls.length}` });
      }
    }
  }

  beginToClose() {
    this.readyState = 2;
  }

  /** Closes the socket like a server that is stopping. */
  sayGoodbye() {
    this.#receive({ type: 7 });
  }

  close() {
    this.readyState = 3;
    setImmediate(() => this.onclose({ code: 1000, wasClean: true }));
  }

  #receive(message) {
    setImmediate(() => this.onmessage({ data: JSON.stringify(message) + RECORD_END }));
  }
}
