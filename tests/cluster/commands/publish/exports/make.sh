#!/bin/sh
# Writes titles.json as each program exports it. `psql` and `mariadb` must reach a server and a database.
# The samples come from PostgreSQL 15, MariaDB 10.11 and LibreOffice 7.4.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d) && chmod a+rwx "$work"
trap 'rm -r "$work"' EXIT
hex=$(od -An -v -tx1 titles.json | tr -d ' \n')

rows="SELECT id, title, title AS again FROM json_array_elements_text(convert_from('\\x$hex', 'UTF8')::json) WITH ORDINALITY AS t (title, id)"
psql -c "COPY ($rows) TO STDOUT (HEADER)" >postgresql.tsv
psql -c "COPY ($rows) TO STDOUT (HEADER, FORMAT csv, DELIMITER E'\t')" >postgresql-csv.tsv
psql -c "COPY ($rows) TO STDOUT (HEADER, DELIMITER '|')" >postgresql.psv

rows="SELECT id, title, title AS again FROM JSON_TABLE(CONVERT(x'$hex' USING utf8mb4), '\$[*]' COLUMNS (id FOR ORDINALITY, title TEXT CHARSET utf8mb4 PATH '\$')) AS t"
mariadb --default-character-set=utf8mb4 --batch -e "$rows" >mariadb-batch.tsv
outfile() {
  mariadb -e "SELECT 'id', 'title', 'again' UNION ALL $rows INTO OUTFILE '$work/$1' CHARSET utf8mb4 $2"
  cp "$work/$1" .
}
outfile mariadb-outfile.tsv ''
outfile mariadb-enclosed.tsv "FIELDS ENCLOSED BY '\"'"
outfile mariadb-enclosed.csv "FIELDS TERMINATED BY ',' OPTIONALLY ENCLOSED BY '\"'"

# The options are the separator, the quote, the encoding (UTF-8 or UTF-16), and whether to quote all text.
soffice --headless --infilter=CSV:9,34,76 --convert-to ods --outdir "$work" postgresql-csv.tsv
save() {
  soffice --headless --convert-to "csv:Text - txt - csv (StarCalc):$2" --outdir "$work" "$work/postgresql-csv.ods"
  mv "$work/postgresql-csv.csv" "$1"
}
save libreoffice.tsv 9,34,76,1,,0,false
save libreoffice-utf16-quoted.tsv 9,34,65535,1,,0,true
