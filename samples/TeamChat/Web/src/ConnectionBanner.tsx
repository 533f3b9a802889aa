import { useConnectionStatus } from "presence-tracker-client/react";

export function ConnectionBanner() {
  const { status, error } = useConnectionStatus();
  return (
    <div className="banner" role="status">
      {status === "reconnecting" && "Connection lost. Reconnecting…"}
      {status === "connecting" && error && "Cannot reach the server. Retrying…"}
    </div>
  );
}
