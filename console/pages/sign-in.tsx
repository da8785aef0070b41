/** Asks for a user and a password. */
import { useEffect, useRef } from 'preact/hooks';
import { Problem } from '../components/basics.js';
import { TopBar } from '../components/frame.js';
import type { ConsoleLogin } from '../connection/channel.js';
import { bytesOfText } from '../data/text.js';

interface SignInProps {
  readonly error: Error | undefined;
  /** @param login - Null when both fields are empty. */
  readonly onSubmit: (login: ConsoleLogin | null) => void;
}

export function SignIn({ error, onSubmit }: SignInProps) {
  const user = useRef<HTMLInputElement>(null);
  const password = useRef<HTMLInputElement>(null);
  useEffect(() => password.current?.focus(), []);
  const submit = (event: Event) => {
    event.preventDefault();
    const [name = '', secret = ''] = [user, password].map(({ current }) =>
      bytesOfText(current?.value ?? ''),
    );
    onSubmit(name + secret === '' ? null : { user: name || 'default', password: secret });
  };
  return (
    <>
      <TopBar />
      <main class="page">
        <form class="card sign-in" onSubmit={submit}>
          <h1>{location.host}</h1>
          <p class="muted">Sign in as one of the server's users. The login lasts for this tab.</p>
          <div class="field">
            <label for="user">User</label>
            <input
              id="user"
              ref={user}
              type="text"
              placeholder="default"
              autocomplete="username"
              autocapitalize="off"
            />
          </div>
          <div class="field">
            <label for="password">Password</label>
            <input id="password" ref={password} type="password" autocomplete="current-password" />
          </div>
          <Problem error={error} />
          <button type="submit" class="primary">
            Sign in
          </button>
        </form>
      </main>
    </>
  );
}
