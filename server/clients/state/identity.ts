/** What a client sets with CLIENT SETNAME, CLIENT SETINFO and CLIENT CAPA. */

/** Bits of `ClientIdentity.capabilities`. */
export const CAPABILITY_REDIRECT = 1;

export class ClientIdentity {
  name = '';
  libraryName = '';
  libraryVersion = '';
  capabilities = 0;

  get memoryBytes(): number {
    return this.name.length + this.libraryName.length + this.libraryVersion.length;
  }
}
