/**
 * The SQL functions that generate a trigger's code from key and tag templates such as
 * `product:{id}`. To rule out SQL injection, names and templates only reach that code as quoted
 * identifiers, as quoted literals, or as JSON in a one-line comment.
 */
import { safeSearchPath } from './sql-text.js';
import { newRowId } from './tables-sql.js';

/**
 * `array_code` generates the SQL expression that computes a changed row's keys or tags, which the
 * comments call its names. `start` is the text to put before each name, and an example of `sides`
 * is `['NEW.%s', 'OLD.%s']`.
 *
 * `trigger_code` generates the trigger function, which computes the names in two ways. The *static*
 * expressions are compiled once per connection. If they fail, the *dynamic* query is run with
 * EXECUTE, which plans it again each time. The function raises an error if it is called for a
 * temporary table, unless the watched table is temporary too. That keeps a read-only role from
 * writing to the outbox by attaching the function to a table of its own.
 *
 * For triggers from schema version 1, `templates_of` falls back on `tgcache.recover_templates`
 * (upgrade-sql.ts).
 */
export const triggerFunctions = `
-- Returns the type of a column, if its text is the same in JavaScript and on every connection.
CREATE OR REPLACE FUNCTION tgcache.key_type(target regclass, column_name text) RETURNS text
LANGUAGE plpgsql STABLE ${safeSearchPath} AS $$
DECLARE
  field pg_attribute;
  base pg_type;
BEGIN
  SELECT * INTO field FROM pg_attribute
    WHERE attrelid = target AND attname::text = column_name AND attnum > 0;
  IF NOT FOUND THEN RAISE 'the table % has no column %', target, quote_ident(column_name); END IF;
  IF field.attgenerated = 'v' THEN
    RAISE 'the column % is virtual, so triggers cannot read it: %',
      quote_ident(column_name), 'make it STORED, or use another column or a fixed tag';
  END IF;
  SELECT * INTO base FROM pg_type WHERE oid = field.atttypid;
  WHILE base.typtype = 'd' LOOP
    SELECT * INTO base FROM pg_type WHERE oid = base.typbasetype;
  END LOOP;
  IF base.typtype <> 'e' AND base.oid <> ALL ('{int2,int4,int8,text,varchar,uuid}'::regtype[])
    OR EXISTS (SELECT FROM pg_collation WHERE oid = field.attcollation AND NOT collisdeterministic)
  THEN
    RAISE 'the column % of the type % has several spellings for one value: %',
      quote_ident(column_name), format_type(field.atttypid, NULL),
      'use a column with integers, case-sensitive text, UUIDs or an enum, or use a fixed tag';
  END IF;
  RETURN format_type(field.atttypid, NULL);
END $$;

-- Unlike quote_ident, this also quotes the words that only PL/pgSQL reserves, such as "by".
CREATE OR REPLACE FUNCTION tgcache.quote_name(name text) RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT '"' || replace(name, '"', '""') || '"' $$;

-- Splits a template into literal text and column names. A name that contains a brace is written
-- in double quotes, and is recognized only if it is among the given columns.
CREATE OR REPLACE FUNCTION tgcache.split_template(template text, columns text[])
RETURNS TABLE (literal text, column_name text) LANGUAGE plpgsql IMMUTABLE ${safeSearchPath} AS $$
DECLARE
  part text;
  quoted text[] := '{}';
  pattern text := '[{][{]|[}][}]|[{][^{}]+[}]|[^{}]+|.';
BEGIN
  IF template IS NULL OR template = '' THEN RAISE 'a template must not be empty'; END IF;
  FOREACH column_name IN ARRAY columns LOOP
    CONTINUE WHEN column_name !~ '[{}]';
    part := '{' || tgcache.quote_name(column_name) || '}';
    quoted := quoted || part;
    -- This puts a backslash before each ASCII punctuation character.
    pattern := pattern || '|'
      || regexp_replace(part, '[!-/:-@[-_{-~]', repeat(chr(92), 3) || '&', 'g');
  END LOOP;
  FOR part IN SELECT (regexp_matches(template, pattern, 'g'))[1] LOOP
    IF part IN ('{', '}') THEN
      RAISE 'the template % has a single brace: write {column}, or {{ and }} for braces',
        quote_literal(template);
    END IF;
    column_name := substring(part FROM '^[{](.+)[}]$');
    IF part = ANY (quoted) THEN column_name := (parse_ident(column_name))[1]; END IF;
    literal := CASE WHEN part IN ('{{', '}}') THEN left(part, 1)
      WHEN column_name IS NULL THEN part END;
    RETURN NEXT;
  END LOOP;
END $$;

-- Returns the code of an array with the names for the new and the old row. The sides are the
-- formats for reading a column of each row. A name is NULL if one of its columns is NULL, as all
-- of OLD are in an INSERT. concat() never runs a user-defined cast.
CREATE OR REPLACE FUNCTION tgcache.array_code(
  templates text[], columns text[], start text, sides text[]
) RETURNS text LANGUAGE plpgsql STABLE ${safeSearchPath} SET jit = off
  SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  RETURN (SELECT format('ARRAY[%s]::text[]', string_agg((
    SELECT format('CASE WHEN num_nulls(%1$s) = 0 THEN concat(%2$L, %1$s) COLLATE "default" END',
      string_agg(coalesce(quote_literal(literal), format(side, tgcache.quote_name(column_name))),
        ', ' ORDER BY ordinality), start)
    FROM tgcache.split_template(template, columns) WITH ORDINALITY
  ), ', ' ORDER BY template COLLATE "C", side))
  FROM unnest(templates) template, unnest(sides) side);
END $$;

-- The first line of the code lists the templates, for templates_of.
--
-- A connection caches the column types of the static expressions, so those fail after a migration
-- has replaced a type. The dynamic query still works then. If a column is gone, the trigger clears
-- the prefix. The blocks with handlers write nothing, so they don't use up subtransaction ids.
-- Assigning the id is cheaper than the column's default, which is set up again for each INSERT.
--
-- Any role may execute the function, because adding a partition requires that. Attaching it to a
-- table also requires USAGE on the schema. Read-only roles may have that, but the only tables that
-- they can create are temporary.
CREATE OR REPLACE FUNCTION tgcache.trigger_code(watch tgcache.watches, keys text[], tags text[])
RETURNS text LANGUAGE plpgsql STABLE ${safeSearchPath} AS $$
DECLARE
  columns text[] := ARRAY(SELECT jsonb_object_keys(watch.columns));
  static text[] := ARRAY['NEW.%s', 'OLD.%s'];
  dynamic text[] :=
    ARRAY['(SELECT %s FROM (SELECT ($1).*) r)', '(SELECT %s FROM (SELECT ($2).*) r)'];
  list record;
  assignments text;
  queries text;
  inserts text;
BEGIN
  keys := ARRAY(SELECT DISTINCT unnest(keys) COLLATE "C" ORDER BY 1);
  tags := ARRAY(SELECT DISTINCT unnest(tags) COLLATE "C" ORDER BY 1);
  FOR list IN SELECT * FROM (VALUES
    ('keys', keys, watch.prefix, '''key'', name, NULL'),
    ('tags', tags, '', format('''tag'', %L, name', watch.prefix))
  ) lists(name, templates, start, outbox_row) WHERE cardinality(templates) > 0 LOOP
    assignments := format('%s %s := %s;',
      assignments, list.name, tgcache.array_code(list.templates, columns, list.start, static));
    queries := format('%s EXECUTE %L INTO %s USING NEW, OLD;', queries,
      'SELECT ' || tgcache.array_code(list.templates, columns, list.start, dynamic), list.name);
    inserts := format($code$%s
    FOREACH name IN ARRAY %s LOOP
      CONTINUE WHEN name IS NULL OR name = previous;
      id := ${newRowId};
      INSERT INTO tgcache.outbox (id, kind, name, tag) OVERRIDING SYSTEM VALUE VALUES (id, %s);
      previous := name;
    END LOOP;$code$, inserts || ' previous := NULL;', list.name, list.outbox_row);
  END LOOP;
  RETURN format($code$-- %s
DECLARE keys text[]; tags text[]; id bigint; name text; previous text;
BEGIN
  <<changed_row>> BEGIN
    EXIT changed_row WHEN TG_OP = 'TRUNCATE' OR %6$s;
    BEGIN%2$s
    EXCEPTION WHEN OTHERS THEN
      BEGIN%3$s
      EXCEPTION WHEN OTHERS THEN EXIT changed_row;
      END;
    END;%4$s
    RETURN NULL;
  END;
  IF %6$s THEN RAISE 'this trigger function belongs to another table'; END IF;
  INSERT INTO tgcache.outbox (kind, name) VALUES ('clear', %5$L);
  RETURN NULL;
END$code$, jsonb_build_object('keys', keys, 'tags', tags), assignments, queries, inserts,
    watch.prefix, CASE WHEN starts_with(watch.schema_name, 'pg_temp_') THEN 'false'
      ELSE 'starts_with(TG_TABLE_SCHEMA, ''pg_temp_'')' END);
END $$;

-- Returns an object with the lists "keys" and "tags".
CREATE OR REPLACE FUNCTION tgcache.templates_of(code text) RETURNS jsonb LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN starts_with(code, '-- ') THEN substr(split_part(code, chr(10), 1), 4)::jsonb
    ELSE tgcache.recover_templates(code) END
$$;`;
