-- The text of postgresSql.install in release 0.10.0. Do not edit it.
DO $install$
DECLARE
  home text := CASE WHEN 'public' = ANY (current_schemas(false))
    THEN 'public' ELSE coalesce(current_schema(), 'public') END;
BEGIN
IF current_setting('server_version_num')::integer < 130000 THEN
  RAISE 'tgcache needs PostgreSQL 13 or later';
END IF;
PERFORM pg_advisory_xact_lock(1952932705, 0);
IF EXISTS (SELECT FROM pg_namespace WHERE nspname = 'tgcache'
    AND starts_with(obj_description(oid, 'pg_namespace'), 'Invalidations for tgcache, version ')) THEN RETURN; END IF;
CREATE SCHEMA tgcache;
COMMENT ON SCHEMA tgcache IS 'Invalidations for tgcache, version 1';
REVOKE ALL ON SCHEMA tgcache FROM PUBLIC;

CREATE TABLE tgcache.outbox (
  xid xid8 NOT NULL DEFAULT pg_current_xact_id(),
  id bigint GENERATED ALWAYS AS IDENTITY (CACHE 100),
  kind text NOT NULL,
  name text NOT NULL,
  tag text,
  PRIMARY KEY (xid, id)
) WITH (vacuum_truncate = false);

CREATE TABLE tgcache.prefixes (
  prefix text PRIMARY KEY,
  holder text NOT NULL,
  relayed_at timestamptz NOT NULL,
  identity text NOT NULL,
  receipt text NOT NULL,
  applied pg_snapshot NOT NULL,
  -- All applied rows up to this one are deleted.
  deleted_xid xid8 NOT NULL DEFAULT '0',
  deleted_id bigint NOT NULL DEFAULT 0
);

-- An unlogged table is empty after a crash, a promotion, or a recovery from a base backup.
CREATE UNLOGGED TABLE tgcache.incarnation (id uuid PRIMARY KEY DEFAULT gen_random_uuid());

CREATE FUNCTION tgcache.concerns(kind text, name text, prefix text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE kind
    WHEN 'key' THEN starts_with(name, prefix)
    WHEN 'tag' THEN name = prefix
    ELSE starts_with(name, prefix) OR starts_with(prefix, name) END
$$;

CREATE VIEW tgcache.backlog AS
  SELECT p.prefix, p.relayed_at, count(*) AS invalidations, min(o.name) AS example
  FROM tgcache.outbox o LEFT JOIN tgcache.prefixes p ON tgcache.concerns(o.kind, o.name, p.prefix)
  GROUP BY p.prefix, p.relayed_at;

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

CREATE FUNCTION tgcache.digest(words text) RETURNS text LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT left(encode(sha256(convert_to(words, 'UTF8')), 'hex'), 24)
$$;

-- Returns a table and its partitions. Unlike pg_partition_tree, it locks none of them.
CREATE FUNCTION tgcache.family(root oid) RETURNS TABLE (member oid, depth integer)
LANGUAGE sql STABLE ROWS 2 SET search_path = pg_catalog, pg_temp AS $$
  WITH RECURSIVE tree(member, depth) AS (
    SELECT root, 0
    UNION SELECT inhrelid, depth + 1 FROM pg_inherits JOIN tree ON inhparent = member
  ) SELECT * FROM tree
$$;

-- The version changes with the triggers, columns and partitions, even if they are changed back.
CREATE FUNCTION tgcache.inspect(watch tgcache.watches, OUT fault text, OUT version text)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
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
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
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
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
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
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT format('ARRAY[%s]::text[]', string_agg((
    SELECT format('CASE WHEN num_nulls(%1$s) = 0 THEN concat(%2$L, %1$s) COLLATE "default" END',
      string_agg(coalesce(quote_literal(literal), side || quote_ident(column_name)), ', '
        ORDER BY ordinality), start)
    FROM tgcache.parse(template) WITH ORDINALITY), ', ' ORDER BY template, side))
  FROM unnest(templates) template, unnest(ARRAY['OLD.', 'NEW.']) side
$$;

CREATE FUNCTION tgcache.watch(
  target regclass, prefix text, keys text[] DEFAULT '{}', tags text[] DEFAULT '{}'
) RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '3s' SET client_min_messages = warning AS $$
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
  PERFORM pg_advisory_xact_lock(1952932705, 0);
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
      SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS %L', wanted.name, wanted.code);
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
  PERFORM pg_advisory_xact_lock(1952932705, 0);
  SELECT name INTO watched FROM tgcache.watches w WHERE w.prefix = unwatch.prefix
    AND table_name = parts[cardinality(parts)] AND schema_name = ANY (schemas)
    ORDER BY array_position(schemas, schema_name) LIMIT 1;
  IF NOT FOUND THEN RETURN false; END IF;
  DELETE FROM tgcache.watches WHERE name = watched;
  EXECUTE format('DROP FUNCTION IF EXISTS tgcache.%I() CASCADE', watched);
  RETURN true;
END $$;

-- The result changes whenever rows may have changed without a row in the outbox.
CREATE FUNCTION tgcache.identity_of(own text) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET enable_seqscan = on AS $$
DECLARE
  watch tgcache.watches;
  state record;
  identity text := concat_ws(' ',
    extract(epoch FROM pg_postmaster_start_time()),
    (SELECT oid FROM pg_database WHERE datname = current_database()),
    pg_relation_filenode('tgcache.outbox'),
    (SELECT min(id::text) FROM tgcache.incarnation));
BEGIN
  FOR watch IN SELECT * FROM tgcache.watches w
    WHERE tgcache.concerns('clear', w.prefix, own) ORDER BY w.name
  LOOP
    state := tgcache.inspect(watch);
    IF state.fault IS NOT NULL THEN
      RAISE 'changes of the table %.% may be missed, because %: watch it again, or unwatch it',
        quote_ident(watch.schema_name), quote_ident(watch.table_name), state.fault;
    END IF;
    identity := identity || ' ' || state.version;
  END LOOP;
  RETURN tgcache.digest(identity);
END $$;

-- As it is STABLE, all its queries have the snapshot that it returns as the cursor.
CREATE FUNCTION tgcache.read(
  own text, known_receipt text, known_cursor pg_snapshot, rows_max integer, is_for_proof boolean
) RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET lock_timeout = '2s' SET jit = off
  SET enable_seqscan = off SET enable_bitmapscan = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  stored tgcache.prefixes;
  since pg_snapshot;
  upto pg_snapshot := pg_current_snapshot();
  invalidations json;
BEGIN
  IF pg_is_in_recovery() THEN
    RAISE 'this server is a standby: give postgres() and the loaders a pool for the primary';
  END IF;
  SELECT * INTO stored FROM tgcache.prefixes WHERE prefix = own;
  IF NOT FOUND THEN RETURN NULL; END IF;
  -- This keeps a TRUNCATE from coming between the identity and the rows.
  PERFORM FROM tgcache.outbox LIMIT 0;
  IF is_for_proof THEN
    IF stored.identity <> tgcache.identity_of(own) THEN RETURN NULL; END IF;
  END IF;
  since := CASE WHEN stored.receipt = known_receipt THEN known_cursor ELSE stored.applied END;
  SELECT CASE WHEN count(*) > rows_max THEN '[["clear", ""]]' ELSE json_agg(CASE
      WHEN length(coalesce(tag, rest)) <= 2000 THEN ARRAY[kind, coalesce(tag, rest)]
      ELSE ARRAY['clear', left(rest, 200)] END) END
    INTO invalidations
    FROM (
      SELECT kind, tag, substr(name, length(own) + 1) AS rest FROM (
        SELECT * FROM tgcache.outbox
          WHERE xid >= pg_snapshot_xmax(since) AND xid < pg_snapshot_xmax(upto)
        UNION ALL
        SELECT * FROM tgcache.outbox WHERE xid = ANY (ARRAY(
          SELECT late FROM pg_snapshot_xip(since) late WHERE pg_visible_in_snapshot(late, upto)))
      ) committed WHERE tgcache.concerns(kind, name, own) LIMIT rows_max + 1
    ) limited;
  RETURN json_build_object(
    'receipt', stored.receipt, 'cursor', upto, 'invalidations', coalesce(invalidations, '[]'));
END $$;

CREATE FUNCTION tgcache.claim(own text, new_receipt text, own_receipts text[], new_holder text)
RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '2s' SET jit = off
  SET enable_seqscan = off SET enable_bitmapscan = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  rival tgcache.prefixes;
  upto pg_snapshot;
BEGIN
  PERFORM pg_advisory_xact_lock(1952932705, 1);
  SELECT * INTO rival FROM tgcache.prefixes
    WHERE tgcache.concerns('clear', prefix, own) AND receipt <> ALL (own_receipts)
    AND abs(extract(epoch FROM clock_timestamp() - relayed_at)) < 5;
  IF FOUND THEN
    RAISE 'the invalidations of % go to another cache (%): %',
      quote_literal(rival.prefix), rival.holder,
      'use prefixes that do not overlap, or wait until it has been stopped for 5 s';
  END IF;
  INSERT INTO tgcache.incarnation SELECT WHERE NOT EXISTS (SELECT FROM tgcache.incarnation);
  -- Such rows come from a dump of another server, so each prefix is cleared anyway.
  DELETE FROM tgcache.outbox WHERE xid >= (SELECT pg_snapshot_xmax(pg_current_snapshot()));
  DELETE FROM tgcache.prefixes WHERE tgcache.concerns('clear', prefix, own);
  INSERT INTO tgcache.prefixes VALUES (
    own, new_holder || coalesce(' from ' || host(inet_client_addr()), ''), clock_timestamp(),
    tgcache.identity_of(own), new_receipt, pg_current_snapshot()
  ) RETURNING applied INTO upto;
  PERFORM set_config('synchronous_commit', 'off', true);
  RETURN upto;
END $$;

CREATE FUNCTION tgcache.settle(own text, old_receipt text, new_receipt text, upto pg_snapshot)
RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '2s' SET jit = off
  SET enable_seqscan = off SET enable_bitmapscan = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  stored tgcache.prefixes;
  first_late xid8;
  last_xid xid8;
  last_id bigint;
BEGIN
  PERFORM pg_advisory_xact_lock(1952932705, 1);
  SELECT * INTO stored FROM tgcache.prefixes WHERE prefix = own AND receipt = old_receipt;
  IF NOT FOUND THEN RETURN 'refused'; END IF;
  SELECT late INTO first_late FROM pg_snapshot_xip(stored.applied) late
    WHERE CASE WHEN pg_visible_in_snapshot(late, upto)
      THEN (SELECT true FROM tgcache.outbox WHERE xid = late LIMIT 1) END
    ORDER BY late LIMIT 1;
  IF first_late <= stored.deleted_xid THEN
    stored.deleted_xid := first_late;
    stored.deleted_id := 0;
  END IF;
  -- A comparison of rows would scan all deleted rows of a large transaction again.
  WITH visited AS MATERIALIZED (
    (SELECT ctid, * FROM tgcache.outbox WHERE xid = stored.deleted_xid AND id > stored.deleted_id
      AND pg_visible_in_snapshot(stored.deleted_xid, upto) ORDER BY id)
    UNION ALL
    (SELECT ctid, * FROM tgcache.outbox
      WHERE xid > stored.deleted_xid AND xid < pg_snapshot_xmax(upto) ORDER BY xid, id)
    LIMIT 20000
  ), deleted AS (
    DELETE FROM tgcache.outbox WHERE ctid = ANY (ARRAY(
      SELECT v.ctid FROM visited v
      WHERE tgcache.concerns(kind, name, own) AND pg_visible_in_snapshot(xid, upto)
      -- One clear can concern several prefixes. The last of them deletes it.
      AND (kind <> 'clear' OR NOT EXISTS (
        SELECT FROM tgcache.prefixes WHERE prefix <> own AND tgcache.concerns(kind, name, prefix)
        AND NOT pg_visible_in_snapshot(xid, applied)))))
  )
  SELECT xid, id INTO last_xid, last_id FROM visited OFFSET 19999;
  UPDATE tgcache.prefixes SET receipt = new_receipt, applied = upto, relayed_at = clock_timestamp(),
    deleted_xid = coalesce(last_xid, pg_snapshot_xmax(upto)), deleted_id = coalesce(last_id, 0)
    WHERE prefix = own;
  -- Whatever can lose this commit also changes the identity.
  PERFORM set_config('synchronous_commit', 'off', true);
  RETURN CASE WHEN last_xid IS NULL THEN 'done' ELSE 'more' END;
END $$;

-- Lets a role run the relay and invalidate.
CREATE FUNCTION tgcache.allow(who regrole) RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  EXECUTE format('GRANT USAGE ON SCHEMA tgcache TO %1$s;
    GRANT SELECT ON ALL TABLES IN SCHEMA tgcache TO %1$s;
    GRANT INSERT, UPDATE, DELETE ON tgcache.outbox, tgcache.prefixes, tgcache.incarnation TO %1$s;
    GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA tgcache TO %1$s', who);
END $$;

EXECUTE format($function$
  CREATE FUNCTION %I.tgcache_invalidate(key text) RETURNS void LANGUAGE plpgsql STRICT AS $$
  BEGIN INSERT INTO tgcache.outbox (kind, name, tag) VALUES ('key', $1, NULL); END $$
$function$, home);

EXECUTE format($function$
  CREATE FUNCTION %I.tgcache_invalidate_tag(prefix text, tag text) RETURNS void LANGUAGE plpgsql STRICT AS $$
  BEGIN INSERT INTO tgcache.outbox (kind, name, tag) VALUES ('tag', $1, $2); END $$
$function$, home);

EXECUTE format($function$
  CREATE FUNCTION %I.tgcache_clear(start text) RETURNS void LANGUAGE plpgsql STRICT AS $$
  BEGIN INSERT INTO tgcache.outbox (kind, name, tag) VALUES ('clear', $1, NULL); END $$
$function$, home);
END $install$;
