import { decode, encode } from "./network.js";

/** Returns an `httpClient` for SignalR that negotiates, and connects long polling to the model server. */
export function createPollingClient({ HttpClient }, server) {
  let peer;
  let wake = () => {};
  const inbox = [];

  function negotiate(url, redirect) {
    if (redirect && !url.startsWith(redirect.url)) {
      return redirect;
    }

    const availableTransports = ["WebSockets", "LongPolling"].map(transport => ({ transport, transferFormats: ["Text"] }));
    return { negotiateVersion: 1, connectionId: "id", connectionToken: "id", availableTransports };
  }

  async function poll(token, abortSignal) {
    if (!peer) {
      const receive = message => inbox.push(encode(message)) && wake();
      peer = server.connect(token, { receive, closed() {}, query: new URLSearchParams() });
    } else if (inbox.length === 0) {
      await new Promise(resolve => (wake = abortSignal.onabort = resolve));
    }

    return inbox.splice(0).join("");
  }

  return Object.assign(new HttpClient(), {
    connections: 0,
    lastToken: undefined,

    /** A token to which the server responds with 401, as after its expiry. */
    expiredToken: undefined,

    /** The response to the first negotiation, as { url, accessToken }. */
    redirect: undefined,

    async send({ method, url, headers, content, abortSignal }) {
      this.lastToken = headers.Authorization.slice("Bearer ".length);
      if (this.lastToken === this.expiredToken) {
        return { statusCode: 401 };
      }

      if (url.includes("/negotiate")) {
        const response = negotiate(url, this.redirect);
        this.connections += Number(response !== this.redirect);
        return { statusCode: 200, content: JSON.stringify(response) };
      }

      if (method === "GET") {
        return { statusCode: 200, content: await poll(this.lastToken, abortSignal) };
      }

      if (method === "POST") {
        decode(content).forEach(message => peer.send(message));
      } else {
        peer.close();
        peer = undefined;
        inbox.length = 0;
      }

      return { statusCode: 200 };
    },
  });
}
