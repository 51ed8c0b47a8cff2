/**
 * The SQL functions that write the triggers of a table, and check that they still work. They are in
 * the database so that migrations can call them. Names and templates reach the generated code only
 * through %I and %L of format().
 */
import { fixedPath, lockKey } from './outbox-sql.js';

/** A change of triggers waits this long for its table, because writers queue behind it. */
const changeSettings = `${fixedPath} SET lock_timeout = '3s' SET client_min_messages = warning`;

export const triggerFunctions = `
CREATE TABLE tgcache.watches (
  -- The name of the function and of the row trigger.
  name text PRIMARY KEY,
  schema_name text NOT NULL,
  table_name text NOT NULL,
  prefix text NOT NULL,
  -- The type of each column that a key or tag contains.
  columns jsonb NOT NULL,
  code text NOT NULL
);

CREATE FUNCTION tgcache.digest(words text) RETURNS text LANGUAGE sql STABLE ${fixedPath} AS $$
  SELECT left(encode(sha256(convert_to(words, 'UTF8')), 'hex'), 24)
$$;

-- Returns a table and its partitions. Unlike pg_partition_tree, it locks none of them.
CREATE FUNCTION tgcache.family(root oid) RETURNS TABLE (member oid, depth integer)
LANGUAGE sql STABLE ROWS 2 ${fixedPath} AS $$
  WITH RECURSIVE tree(member, depth) AS (
    SELECT root, 0
    UNION SELECT inhrelid, depth + 1 FROM pg_inherits JOIN tree ON inhparent = member
  ) SELECT * FROM tree
$$;

-- The version changes with the triggers, columns and partitions, even if they are changed back.
CREATE FUNCTION tgcache.inspect(watch tgcache.watches, OUT fault text, OUT version text)
LANGUAGE plpgsql STABLE ${fixedPath} AS $$
DECLARE
  root oid := (SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE nspname = watch.schema_name::name AND relname = watch.table_name::name);
BEGIN
  IF root IS NULL THEN
    fault := 'it was dropped or renamed';
    RETURN;
  END IF;
  SELECT format('its column %I was renamed, dropped or given another type', key) INTO fault
    FROM jsonb_each_text(watch.columns) WHERE NOT EXISTS (SELECT FROM pg_attribute
      WHERE attrelid = root AND attname = key::name AND format_type(atttypid, NULL) = value);
  IF fault IS NOT NULL THEN RETURN; END IF;
  -- A new partition inherits only the row trigger. Its file shows whether it was truncated.
  SELECT
    min(format('a trigger of %s is missing or not enabled ALWAYS', member::regclass)) FILTER (
      WHERE r.tgenabled IS DISTINCT FROM 'A' OR coalesce(t.tgenabled <> 'A', depth = 0)),
    string_agg(concat_ws(':', r.oid, r.xmin, t.oid, t.xmin,
      (SELECT relfilenode FROM pg_class WHERE oid = member AND t.oid IS NULL),
      (SELECT max(i.xmin::text) FROM pg_inherits i WHERE inhrelid = member)), ' ' ORDER BY member)
    INTO fault, version FROM tgcache.family(root)
    LEFT JOIN pg_trigger r ON r.tgrelid = member AND r.tgname = watch.name::name
    LEFT JOIN pg_trigger t ON t.tgrelid = member AND t.tgname = (watch.name || '_truncate')::name;
  version := concat_ws(' ', version, watch.code, (SELECT string_agg(xmin::text, ' ' ORDER BY attnum)
    FROM pg_attribute WHERE attrelid = root AND attnum > 0));
END $$;

-- Returns the type of a column, if its text is the same in JavaScript and on every connection.
CREATE FUNCTION tgcache.key_type(target regclass, column_name text) RETURNS text
LANGUAGE plpgsql STABLE ${fixedPath} AS $$
DECLARE
  field pg_attribute;
  base pg_type;
BEGIN
  SELECT * INTO field FROM pg_attribute
    WHERE attrelid = target AND attname::text = column_name AND attnum > 0;
  IF NOT FOUND THEN RAISE 'the table % has no column %', target, quote_ident(column_name); END IF;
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

-- Each part of a template is a text or the name of a column.
CREATE FUNCTION tgcache.parse(template text) RETURNS TABLE (literal text, column_name text)
LANGUAGE plpgsql IMMUTABLE ${fixedPath} AS $$
DECLARE
  part text;
BEGIN
  IF template IS NULL OR template = '' THEN RAISE 'a template must not be empty'; END IF;
  FOR part IN SELECT (regexp_matches(template, '[{][{]|[}][}]|[{][^{}]+[}]|[^{}]+|.', 'g'))[1] LOOP
    IF part IN ('{', '}') THEN
      RAISE 'the template % has a single brace: write {column}, or {{ and }} for braces',
        quote_literal(template);
    END IF;
    column_name := substring(part FROM '^[{](.+)[}]$');
    literal := CASE WHEN part IN ('{{', '}}') THEN left(part, 1)
      WHEN column_name IS NULL THEN part END;
    RETURN NEXT;
  END LOOP;
END $$;

-- Returns the code of an array with the names for the old and the new row. A name is NULL if one
-- of its columns is, as all of OLD are in an INSERT. concat() runs no cast that a user has defined.
CREATE FUNCTION tgcache.names_code(templates text[], start text) RETURNS text
LANGUAGE sql STABLE ${fixedPath} AS $$
  SELECT format('ARRAY[%s]::text[]', string_agg((
    SELECT format('CASE WHEN num_nulls(%1$s) = 0 THEN concat(%2$L, %1$s) COLLATE "default" END',
      string_agg(coalesce(quote_literal(literal), side || quote_ident(column_name)), ', '
        ORDER BY ordinality), start)
    FROM tgcache.parse(template) WITH ORDINALITY), ', ' ORDER BY template, side))
  FROM unnest(templates) template, unnest(ARRAY['OLD.', 'NEW.']) side
$$;

CREATE FUNCTION tgcache.watch(
  target regclass, prefix text, keys text[] DEFAULT '{}', tags text[] DEFAULT '{}'
) RETURNS void LANGUAGE plpgsql ${changeSettings} AS $$
DECLARE
  wanted tgcache.watches;
  step record;
  enabled "char";
BEGIN
  IF coalesce(prefix, '') = '' OR coalesce(cardinality(keys || tags), 0) = 0 THEN
    RAISE 'to watch a table, give the prefix of the cache and at least one key or tag';
  END IF;
  SELECT nspname, relname INTO wanted.schema_name, wanted.table_name
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE c.oid = target AND relkind IN ('r', 'p') AND nspname <> 'tgcache';
  IF NOT FOUND THEN
    RAISE '% is no table of the application: watch the tables that hold its rows', target;
  END IF;
  PERFORM pg_advisory_xact_lock(${lockKey}, 0);
  wanted.name := 'tgcache_' || tgcache.digest(format('%s %L', target, prefix));
  wanted.prefix := prefix;
  SELECT coalesce(jsonb_object_agg(column_name, tgcache.key_type(target, column_name)), '{}')
    INTO wanted.columns FROM unnest(keys || tags) template, tgcache.parse(template)
    WHERE column_name IS NOT NULL;
  -- The block with the handler writes nothing, so it takes no id of a subtransaction.
  wanted.code := format($code$
    DECLARE keys text[]; tags text[];
    BEGIN
      IF TG_OP <> 'TRUNCATE' THEN
        BEGIN
          keys := %2$s;
          tags := %3$s;
        EXCEPTION WHEN undefined_column OR datatype_mismatch THEN keys := NULL;
        END;
      END IF;
      IF keys IS NULL THEN
        INSERT INTO tgcache.outbox (kind, name) VALUES ('clear', %1$L);
        RETURN NULL;
      END IF;
      FOR nth IN 1 .. cardinality(keys) LOOP
        CONTINUE WHEN keys[nth] IS NULL OR keys[nth] = keys[nth - 1];
        INSERT INTO tgcache.outbox (kind, name) VALUES ('key', keys[nth]);
      END LOOP;
      FOR nth IN 1 .. cardinality(tags) LOOP
        CONTINUE WHEN tags[nth] IS NULL OR tags[nth] = tags[nth - 1];
        INSERT INTO tgcache.outbox (kind, name, tag) VALUES ('tag', %1$L, tags[nth]);
      END LOOP;
      RETURN NULL;
    END$code$, prefix, tgcache.names_code(keys, prefix), tgcache.names_code(tags, ''));
  IF NOT EXISTS (SELECT FROM tgcache.watches w WHERE w = wanted)
    OR (tgcache.inspect(wanted)).fault IS NOT NULL
  THEN
    -- No open transaction may have written the table with the old code.
    EXECUTE format('LOCK %s IN SHARE ROW EXCLUSIVE MODE', target);
    EXECUTE format('CREATE OR REPLACE FUNCTION tgcache.%I() RETURNS trigger LANGUAGE plpgsql
      SECURITY DEFINER ${fixedPath} AS %L', wanted.name, wanted.code);
    EXECUTE format('REVOKE ALL ON FUNCTION tgcache.%I() FROM PUBLIC', wanted.name);
    -- The owner needs this to add partitions.
    EXECUTE format('GRANT EXECUTE ON FUNCTION tgcache.%I() TO %s',
      wanted.name, (SELECT relowner::regrole FROM pg_class WHERE oid = target));
    DELETE FROM tgcache.watches WHERE name = wanted.name;
    INSERT INTO tgcache.watches SELECT wanted.*;
  END IF;
  FOR step IN SELECT member::regclass, kinds.* FROM tgcache.family(target), (VALUES
    (wanted.name, 'INSERT OR UPDATE OR DELETE', 'ROW'),
    (wanted.name || '_truncate', 'TRUNCATE', 'STATEMENT')
  ) kinds(name, events, unit) ORDER BY depth LOOP
    SELECT tgenabled INTO enabled FROM pg_trigger
      WHERE tgrelid = step.member AND tgname = step.name::name;
    CONTINUE WHEN enabled = 'A';
    IF enabled IS NULL THEN
      EXECUTE format('CREATE TRIGGER %I AFTER %s ON %s FOR EACH %s EXECUTE FUNCTION tgcache.%I()',
        step.name, step.events, step.member, step.unit, wanted.name);
    END IF;
    EXECUTE format('ALTER TABLE %s ENABLE ALWAYS TRIGGER %I', step.member, step.name);
  END LOOP;
END $$;

-- It takes a name, because the table may be gone. It finds that by the caller's search_path.
CREATE FUNCTION tgcache.unwatch(target text, prefix text) RETURNS boolean
LANGUAGE plpgsql SET lock_timeout = '3s' SET client_min_messages = warning AS $$
DECLARE
  parts text[] := parse_ident(target);
  schemas text[] := CASE cardinality(parts)
    WHEN 1 THEN current_schemas(false)::text[] ELSE ARRAY[parts[cardinality(parts) - 1]] END;
  watched text;
BEGIN
  PERFORM pg_advisory_xact_lock(${lockKey}, 0);
  SELECT name INTO watched FROM tgcache.watches w WHERE w.prefix = unwatch.prefix
    AND table_name = parts[cardinality(parts)] AND schema_name = ANY (schemas)
    ORDER BY array_position(schemas, schema_name) LIMIT 1;
  IF NOT FOUND THEN RETURN false; END IF;
  DELETE FROM tgcache.watches WHERE name = watched;
  EXECUTE format('DROP FUNCTION IF EXISTS tgcache.%I() CASCADE', watched);
  RETURN true;
END $$;`;
