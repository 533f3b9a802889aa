import { PresenceProvider } from "presence-tracker-client/react";
import { StrictMode, useState } from "react";
import { createRoot } from "react-dom/client";
import { getNewToken, getSignedInUserId } from "./api";
import { ConnectionBanner } from "./ConnectionBanner";
import { ProfileProvider } from "./ProfileProvider";
import { SignIn } from "./SignIn";
import { Workspace } from "./Workspace";
import "./styles.css";

function App() {
  const [userId, setUserId] = useState(getSignedInUserId);
  if (!userId) return <SignIn onSignedIn={setUserId} />;

  // PresenceProvider connects, reconnects, and renews the token before it expires.
  return (
    <PresenceProvider url="/hubs/presence" getToken={getNewToken}>
      <ConnectionBanner />
      <ProfileProvider userId={userId}>
        <Workspace />
      </ProfileProvider>
    </PresenceProvider>
  );
}

createRoot(document.getElementById("root")!).render(<StrictMode><App /></StrictMode>);
