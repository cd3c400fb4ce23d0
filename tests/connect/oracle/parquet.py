"""Compares Parquet files with PostgreSQL's text of the same values, which DuckDB parses itself."""

import json
import sys

import duckdb

db = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
db.execute("SET TimeZone = 'UTC'")
verdicts = []
with open(sys.argv[1], encoding="utf-8") as manifest:
    tables = json.load(manifest)
for table in tables:
    found = db.execute("SELECT typeof(v) FROM read_parquet(?)", [table["file"]]).fetchone()[0]
    scalar = found.removesuffix("[]")
    parsed = "unhex(x[3:])" if scalar == "BLOB" else f"TRY_CAST(x AS {scalar})"
    # A cast to a decimal rounds, so the digits are compared as text.
    trimmed = lambda text: rf"regexp_replace(regexp_replace({text}, '\.0*$|(\.\d*?)0+$', '\1'), '^(-?)0\.', '\1.')"
    expected, actual = (trimmed("x"), trimmed("x::VARCHAR")) if scalar.startswith("DECIMAL") else (parsed, "x")
    values = "[v]" if scalar == found else "v"
    rows = db.execute(
        f"""SELECT p.id IS NULL, [{expected} FOR x IN texts] IS NOT DISTINCT FROM [{actual} FOR x IN {values}]
              AND list_count(texts) IS NOT DISTINCT FROM list_count({values}), texts::VARCHAR, {values}::VARCHAR
            FROM (SELECT unnest(from_json(?, '[{{"id": "INT", "texts": ["VARCHAR"]}}]'), max_depth := 2))
              LEFT JOIN read_parquet(?) p USING (id)""",
        [json.dumps(table["rows"]), table["file"]],
    ).fetchall()
    for is_missing, is_equal, given, stored in rows:
        is_right = is_equal and scalar.split("(")[0] in table["columns"]
        outcome = "missing" if is_missing else "equal" if is_right else "different"
        verdicts.append({"outcome": outcome, "detail": f"{table['type']} to {found}: {given} became {stored}"})
with open(sys.argv[1], "w", encoding="utf-8") as result:
    json.dump(verdicts, result)
