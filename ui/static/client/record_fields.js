// Generated from fleet.RecordFields by go test ./ui -update. Do not edit.

/** The fields of a machine's record that have no place of their own. @type {{key: string, title: string, hint: string}[]} */
export const furtherFields = [
];
