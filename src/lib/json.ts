/** Parses untrusted JSON. A text that is no JSON gives null, which the caller's check of the shape refuses. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
