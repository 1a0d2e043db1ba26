import { DndError, type DndErrorCode } from "../errors.ts";

const decoder = new TextDecoder("utf-8", { fatal: true });

const REMEDY = "If its encoding is UTF-16 or Windows-1252, convert it to UTF-8";

/**
 * Decodes text that a user has supplied, such as a file or a request body. The text must be UTF-8.
 * A leading byte order mark, which some editors add, is dropped.
 *
 * @param subject what the error calls the text, such as `The request body`
 * @throws {DndError} with `code` if the bytes are not UTF-8
 */
export function decodeText(
  bytes: Uint8Array,
  subject: string,
  { code = "invalid-argument" }: { code?: DndErrorCode } = {},
): string {
  // Without a byte order mark, ASCII in UTF-16 would decode, with a NUL beside each character.
  if (bytes[0] === 0 || bytes[1] === 0) {
    throw new DndError(code, `${subject} is not valid UTF-8 text: it has a NUL byte. ${REMEDY}`);
  }

  try {
    return decoder.decode(bytes);
  } catch (cause) {
    throw new DndError(code, `${subject} is not valid UTF-8. ${REMEDY}`, { cause });
  }
}
