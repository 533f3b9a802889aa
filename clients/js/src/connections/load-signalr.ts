import type * as SignalR from "@microsoft/signalr";

/** The exports of SignalR that the client uses. */
export type SignalRModule = Pick<typeof SignalR, "HubConnectionBuilder" | "HttpTransportType" | "LogLevel">;

/** A static import would break pages without a build step, which load SignalR as a global. */
export const loadSignalR = async (): Promise<SignalRModule> =>
  (globalThis as { signalR?: typeof SignalR }).signalR ??
  import("@microsoft/signalr").catch((cause: unknown) => {
    throw new Error("Failed to load SignalR. Install @microsoft/signalr, or add a script tag for signalr.min.js.", { cause });
  });
