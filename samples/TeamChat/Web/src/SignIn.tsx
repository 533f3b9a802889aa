import { useState } from "react";
import { signIn } from "./api";
import { useAction } from "./hooks";
import { ErrorText } from "./widgets";

export function SignIn({ onSignedIn }: { onSignedIn: (userId: string) => void }) {
  const [name, setName] = useState("");
  const { run, error } = useAction();
  return (
    <main className="sign-in">
      <form className="card" action={() => run(() => signIn(name).then(onSignedIn))}>
        <img src="logo.svg" alt="" width={52} height={52} />
        <h1>Welcome to TeamChat</h1>
        <p className="muted">Each tab signs in separately. Open a second one to chat as another user.</p>
        <label>
          Your name
          <input value={name} onChange={event => setName(event.target.value)} autoComplete="nickname" autoFocus required />
        </label>
        <ErrorText error={error} />
        <button className="button primary">Sign in</button>
        <p className="notice"><strong>For demonstration only.</strong> There are no passwords, so anyone can sign in with any name.</p>
      </form>
    </main>
  );
}
