import { loadSignalR, type SignalRModule } from "../connections/load-signalr.js";
import type { PresenceClient } from "../presence-client.js";
import { createNegotiatingClient, createWebSocketClient } from "./own-client.js";
import type { Settings } from "./settings.js";
import { type Observer, SharedConnection } from "./shared-connection.js";

/** Opens the page's connection, and replaces it for other settings or another user. */
export class Connector {
  current: SharedConnection | undefined;
  readonly #observer: Observer;

  // Closing one would stop the application's client, so they are kept for reuse.
  readonly #borrowed = new WeakMap<PresenceClient, SharedConnection>();
  #settings: Settings | undefined;
  #user: string | undefined;
  #pendingRenewals = 0;
  #signalR: SignalRModule | undefined;

  constructor(observer: Observer) {
    this.#observer = observer;
  }

  /** Returns undefined while the application's client is reconnecting as the new user, or SignalR is loading. */
  connect(settings: Settings, defaultUrl: string, user: string | undefined): SharedConnection | undefined {
    const { client, url, getToken, negotiate } = settings;
    const [previous, isOtherUser] = [this.#settings, user !== this.#user];
    [this.#settings, this.#user] = [settings, user];
    const isOtherHub = client !== previous?.client || url !== previous?.url || !negotiate !== !previous?.negotiate;
    if (isOtherUser || isOtherHub || !getToken !== !previous?.getToken) {
      this.release();
    } else if (getToken !== previous?.getToken) {
      this.current?.store.tokenCallbackChanged();
    }

    if (client) {
      this.current = this.#borrowed.get(client) ?? new SharedConnection(client, this.#observer);
      this.#borrowed.set(client, this.current);
      if (isOtherUser && client === previous?.client) {
        void this.#renew(this.current);
      }
    } else if (negotiate && !this.#signalR) {
      void loadSignalR().then(signalR => {
        this.#signalR = signalR;
        this.#observer.changed();
      });
    } else if (!this.current) {
      const target = [url ?? defaultUrl, getToken && (() => this.#settings?.getToken?.())] as const;
      const own = negotiate ? createNegotiatingClient(this.#signalR!, ...target) : createWebSocketClient(...target);
      this.current = new SharedConnection(own, this.#observer);
    }

    return client && this.#pendingRenewals > 0 ? undefined : this.current;
  }

  release(): void {
    if (this.current && this.#borrowed.has(this.current.client)) {
      void this.current.leaveAll();
    } else {
      this.current?.close();
    }

    this.current = undefined;
  }

  async #renew(connection: SharedConnection): Promise<void> {
    this.#pendingRenewals++;
    await connection.leaveAll();

    // The client's status reports a failure.
    await connection.client.renewToken().catch(() => {});
    this.#pendingRenewals--;
    this.#observer.changed();
  }
}
