// Generated from fleet.RecordFields by go test ./ui -update. Do not edit.

/** The fields of a machine's record that have no place of their own. @type {{key: string, title: string, hint: string}[]} */
export const furtherFields = [
  { key: 'boots_by', title: 'Boots by', hint: 'The way it boots, network or virtual-media; LPMOS only records it.' },
];
