-- The text of postgresSql.install in release 0.11.0. Do not edit it.
DO $install$
DECLARE
  saved_timeout text := current_setting('lock_timeout');
  saved_messages text := current_setting('client_min_messages');
  home text := coalesce((SELECT name FROM unnest(current_schemas(false) || 'public'::name)
      WITH ORDINALITY path(name, nth) JOIN pg_namespace n ON nspname = name
    WHERE has_schema_privilege(n.oid, 'CREATE')
    ORDER BY name = 'public' AND name = ANY (current_schemas(false)) DESC, nth LIMIT 1), 'tgcache');
  installed integer := 0;
  is_complete boolean;
  is_locked boolean := false;
  keeper regrole;
  item record;
BEGIN
IF current_setting('server_version_num')::integer < 130000 THEN
  RAISE 'tgcache needs PostgreSQL 13 or later';
END IF;
-- Take a lock only if something has to change, and then look again.
LOOP
  installed := (CASE
    WHEN NOT ((SELECT count(*) = 4 FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox', E'prefixes', E'incarnation', E'watches']::text[]::name[])) AND (SELECT count(DISTINCT proname) = 4 FROM pg_proc WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND proname = ANY (ARRAY[E'read', E'claim', E'settle', E'watch']::text[]::name[])))
    THEN 0
    WHEN EXISTS (SELECT FROM pg_attribute
      WHERE attrelid = (SELECT oid FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox']::text[]::name[])) AND attidentity <> '') THEN 1
    ELSE coalesce((SELECT max(substring(prosrc FROM '[0-9]+')::integer)
      FROM pg_proc WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND proname = ANY (ARRAY[E'version']::text[]::name[])), 1) END);
  keeper := coalesce((SELECT relowner FROM pg_class
    WHERE relname = 'outbox' AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache')), (SELECT min(proowner) FROM pg_proc WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND proname = ANY (ARRAY[E'settle']::text[]::name[])));
  is_complete := installed = 2 AND (SELECT count(*) = 4 FROM pg_class c
    WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox', E'prefixes', E'incarnation', E'watches']::text[]::name[])
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary))
    AND (SELECT count(*) = 5 FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox', E'prefixes', E'incarnation', E'watches', E'backlog']::text[]::name[])) AND (SELECT count(DISTINCT proname) = 30 FROM pg_proc WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND proname = ANY (ARRAY[E'check_restored', E'concerns', E'recover_templates', E'key_type', E'quote_name', E'split_template', E'array_code', E'trigger_code', E'templates_of', E'digest', E'family', E'find_fault', E'identity_of', E'checked_identity_of', E'watch_name', E'build_watch', E'store_watch', E'drop_watch', E'check_caller', E'store_watch_for', E'drop_watch_for', E'can_store', E'add_triggers', E'watch', E'unwatch', E'read', E'claim', E'settle', E'allow', E'version']::text[]::name[]));
  IF installed > 2 OR is_complete AND (starts_with(obj_description((SELECT oid FROM pg_namespace WHERE nspname = 'tgcache'), 'pg_namespace'), 'Invalidations for tgcache, version ') IS TRUE OR NOT (SELECT pg_has_role(nspowner, 'USAGE')
  FROM pg_namespace WHERE nspname = 'tgcache'))
    AND (SELECT count(DISTINCT proname) FROM pg_proc WHERE proname = ANY (ARRAY[E'tgcache_invalidate', E'tgcache_invalidate_tag', E'tgcache_clear']::text[]::name[]))
      = 3
    AND NOT EXISTS (SELECT DISTINCT proowner::regrole FROM pg_proc
    WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND prosecdef
    AND NOT has_table_privilege(proowner, (SELECT oid FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox']::text[]::name[])), 'INSERT'))
  THEN
    PERFORM set_config('lock_timeout', saved_timeout, true),
  set_config('client_min_messages', saved_messages, true);
    RETURN;
  END IF;
  EXIT WHEN is_locked;
  IF installed = 0 THEN
    PERFORM pg_advisory_xact_lock(1952932705, 0);
  ELSIF NOT is_complete AND NOT pg_has_role(keeper, 'USAGE') THEN
    RAISE insufficient_privilege
      USING MESSAGE = format('the outbox belongs to the role %s', keeper);
  ELSIF NOT (SELECT count(*) = 4 FROM pg_class c
    WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox', E'prefixes', E'incarnation', E'watches']::text[]::name[])
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)) AND EXISTS (SELECT FROM pg_stat_activity
    WHERE datname = current_database() AND application_name = 'pg_restore')
  THEN
    RAISE object_in_use USING MESSAGE = 'pg_restore is still loading the database';
  ELSE
    SET LOCAL lock_timeout = '1500ms';
    PERFORM pg_advisory_xact_lock(1952932705, 2);
  END IF;
  is_locked := true;
END LOOP;
SET LOCAL client_min_messages = warning;
IF NOT is_complete THEN

IF (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') IS NULL THEN
  CREATE SCHEMA tgcache;
  REVOKE ALL ON SCHEMA tgcache FROM PUBLIC;
ELSIF NOT (starts_with(obj_description((SELECT oid FROM pg_namespace WHERE nspname = 'tgcache'), 'pg_namespace'), 'Invalidations for tgcache, version ') IS TRUE OR (SELECT count(DISTINCT proname) = 2 FROM pg_proc WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND proname = ANY (ARRAY[E'identity_of', E'settle']::text[]::name[]))
    OR (SELECT count(*) = 2 FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox', E'incarnation']::text[]::name[]))) AND EXISTS (SELECT FROM pg_depend
  WHERE refclassid = 'pg_namespace'::regclass AND refobjid = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND deptype = 'n')
THEN
  RAISE duplicate_schema USING MESSAGE =
    'schema "tgcache" already exists and contains other objects: move them, or rename the schema';
END IF;

CREATE TABLE IF NOT EXISTS tgcache.outbox (
  xid xid8 NOT NULL DEFAULT pg_current_xact_id(),
  id bigint NOT NULL DEFAULT (pg_stat_get_xact_tuples_inserted('tgcache.outbox'::regclass) * 1073741824
    + (date_part('epoch', clock_timestamp()) * 1000000)::bigint),
  kind text NOT NULL,
  name text NOT NULL,
  tag text,
  PRIMARY KEY (xid, id)
) WITH (vacuum_truncate = false);

CREATE TABLE IF NOT EXISTS tgcache.prefixes (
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
CREATE UNLOGGED TABLE IF NOT EXISTS tgcache.incarnation (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid()
);

CREATE TABLE IF NOT EXISTS tgcache.watches (
  -- The name of the function and of the row trigger.
  name text PRIMARY KEY,
  schema_name text NOT NULL,
  table_name text NOT NULL,
  prefix text NOT NULL,
  -- The type of each column that a key or tag contains.
  columns jsonb NOT NULL,
  code text NOT NULL
);

IF NOT (SELECT count(*) = 1 FROM pg_class c
    WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox']::text[]::name[])
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)) THEN
  DELETE FROM tgcache.incarnation;
  DELETE FROM tgcache.outbox WHERE ctid = ANY (ARRAY(
    SELECT unnest((array_agg(ctid))[2 : ]) FROM tgcache.outbox GROUP BY xid, id));
  ALTER TABLE tgcache.outbox ADD PRIMARY KEY (xid, id);
END IF;
IF NOT (SELECT count(*) = 1 FROM pg_class c
    WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'prefixes']::text[]::name[])
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)) THEN
  DELETE FROM tgcache.incarnation;
  DELETE FROM tgcache.prefixes WHERE ctid = ANY (ARRAY(
    SELECT unnest((array_agg(ctid))[2 : ]) FROM tgcache.prefixes GROUP BY prefix));
  ALTER TABLE tgcache.prefixes ADD PRIMARY KEY (prefix);
END IF;
IF NOT (SELECT count(*) = 1 FROM pg_class c
    WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'incarnation']::text[]::name[])
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)) THEN
  DELETE FROM tgcache.incarnation;
  DELETE FROM tgcache.incarnation WHERE ctid = ANY (ARRAY(
    SELECT unnest((array_agg(ctid))[2 : ]) FROM tgcache.incarnation GROUP BY id));
  ALTER TABLE tgcache.incarnation ADD PRIMARY KEY (id);
END IF;
IF NOT (SELECT count(*) = 1 FROM pg_class c
    WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'watches']::text[]::name[])
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)) THEN
  DELETE FROM tgcache.incarnation;
  DELETE FROM tgcache.watches WHERE ctid = ANY (ARRAY(
    SELECT unnest((array_agg(ctid))[2 : ]) FROM tgcache.watches GROUP BY name));
  ALTER TABLE tgcache.watches ADD PRIMARY KEY (name);
END IF;

-- A restore adds the primary keys after the rows. It fails if we have added a row in the meantime.
CREATE OR REPLACE FUNCTION tgcache.check_restored() RETURNS void
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF NOT (SELECT count(*) = 4 FROM pg_class c
    WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox', E'prefixes', E'incarnation', E'watches']::text[]::name[])
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)) THEN
    RAISE 'the tables of tgcache are incomplete: %',
      'wait until the restore has finished, or call install() if none is running';
  END IF;
END $$;

CREATE OR REPLACE FUNCTION tgcache.concerns(kind text, name text, prefix text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE kind
    WHEN 'key' THEN starts_with(name, prefix)
    WHEN 'tag' THEN name = prefix
    ELSE starts_with(name, prefix) OR starts_with(prefix, name) END
$$;

IF to_regclass('tgcache.backlog') IS NULL THEN
  CREATE VIEW tgcache.backlog AS
    SELECT p.prefix, p.relayed_at, count(*) AS invalidations, min(o.name) AS example
    FROM tgcache.outbox o LEFT JOIN tgcache.prefixes p ON tgcache.concerns(o.kind, o.name, p.prefix)
    GROUP BY p.prefix, p.relayed_at;
END IF;

-- Version 1 did not store templates, but each call of num_nulls in its code lists their parts.
CREATE OR REPLACE FUNCTION tgcache.recover_templates(code text) RETURNS jsonb
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  token text;
  template text;
  templates text[];
  keys text[];
BEGIN
  FOR token IN SELECT (regexp_matches(code, E'(E{0,1}''([^'']|'''')*''|(NEW|OLD)[.]("([^"]|"")*"|[a-z0-9_]+)|num_nulls|concat|tags :=)', 'g'))[1] LOOP
    CASE
      WHEN token = 'tags :=' THEN keys := templates; templates := NULL;
      WHEN token = 'num_nulls' THEN template := '';
      WHEN template IS NULL THEN NULL;
      WHEN token = 'concat' THEN templates := templates || template; template := NULL;
      WHEN token ~ '^(NEW|OLD)' THEN template := template || '{' || (parse_ident(token))[2] || '}';
      ELSE
        token := left(substr(ltrim(token, 'E'), 2), -1);
        token := replace(replace(token, '''''', ''''), repeat(chr(92), 2), chr(92));
        template := template || replace(replace(token, '{', '{{'), '}', '}}');
    END CASE;
  END LOOP;
  RETURN jsonb_build_object(
    'keys', ARRAY(SELECT DISTINCT unnest(keys) COLLATE "C" ORDER BY 1),
    'tags', ARRAY(SELECT DISTINCT unnest(templates) COLLATE "C" ORDER BY 1));
END $$;

-- Returns the type of a column, if its text is the same in JavaScript and on every connection.
CREATE OR REPLACE FUNCTION tgcache.key_type(target regclass, column_name text) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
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
RETURNS TABLE (literal text, column_name text) LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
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
) RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off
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
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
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
      id := (pg_stat_get_xact_tuples_inserted('tgcache.outbox'::regclass) * 1073741824
    + (date_part('epoch', clock_timestamp()) * 1000000)::bigint);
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
$$;

CREATE OR REPLACE FUNCTION tgcache.digest(words text) RETURNS text
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT left(encode(sha256(convert_to(words, 'UTF8')), 'hex'), 24)
$$;

-- Returns a table and its partitions. Unlike pg_partition_tree, it locks none of them.
CREATE OR REPLACE FUNCTION tgcache.family(root oid) RETURNS TABLE (member oid, depth integer)
LANGUAGE sql STABLE AS $$
  WITH RECURSIVE tree(member, depth) AS (
    SELECT root, 0
    UNION SELECT inhrelid, depth + 1 FROM pg_inherits JOIN tree ON inhparent = member
  ) SELECT * FROM tree
$$;

-- Returns why one of these watches may miss changes, or NULL. A dropped table cannot change, but a
-- renamed one can, and it still has its trigger. A new partition inherits only the row trigger.
CREATE OR REPLACE FUNCTION tgcache.find_fault(names text[]) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off SET enable_seqscan = off
  SET enable_hashjoin = off SET enable_mergejoin = off
    SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  RETURN (WITH watched AS MATERIALIZED (
    SELECT name, schema_name, table_name, columns, (SELECT oid FROM pg_class WHERE relname = w.table_name::name
      AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = w.schema_name::name)) AS root
    FROM tgcache.watches w WHERE name = ANY (names)
  ) SELECT min(format('changes of the table %I.%I may be missed, because ', schema_name, table_name)
    || CASE WHEN root IS NULL THEN
      CASE WHEN name::name IN (SELECT tgname FROM pg_trigger) THEN 'it was renamed' END
    ELSE coalesce((
      SELECT min(format('its column %I ', key) || CASE
        WHEN attgenerated = 'v' THEN 'is virtual'
        WHEN format_type(atttypid, NULL) = value THEN NULL
        WHEN (SELECT typtype FROM pg_type WHERE oid = atttypid) = 'e' THEN NULL
        ELSE 'was renamed, dropped or given another type' END)
      FROM jsonb_each_text(columns)
        LEFT JOIN pg_attribute ON attrelid = root AND attname = key::name
    ), (
      SELECT min(format('a trigger of %s is missing or not enabled ALWAYS', member::regclass))
      FROM tgcache.family(root)
      WHERE coalesce((SELECT tgenabled <> 'A' FROM pg_trigger
          WHERE tgrelid = member AND tgname = name::name), true)
        OR coalesce((SELECT tgenabled <> 'A' FROM pg_trigger
          WHERE tgrelid = member AND tgname = (name || '_truncate')::name), depth = 0)
    )) END) FROM watched);
END $$;

-- The result changes whenever rows may have changed without a row in the outbox. All lookups use
-- indexes, so the cost depends on neither the size of the catalogs nor their statistics.
CREATE OR REPLACE FUNCTION tgcache.identity_of(own text) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off SET enable_seqscan = off
  SET enable_bitmapscan = off SET enable_sort = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  identity text;
  names text[];
  roots oid[];
  has_all_watches boolean;
  parents oid[];
  partitions oid[] := '{}';
BEGIN
  -- to_regclass is faster than a query, but it fails without USAGE on the schema.
  SELECT sum(hashtextextended(xmin::text COLLATE "C", coalesce(root, 0)::bigint)) FILTER (WHERE is_own),
    array_agg(name) FILTER (WHERE is_own), array_agg(root) FILTER (WHERE is_own), bool_and(is_own)
    INTO identity, names, roots, has_all_watches FROM (
      SELECT w.xmin, name, is_own, CASE
        WHEN NOT is_own THEN NULL
        WHEN has_schema_privilege(to_regnamespace(quote_ident(schema_name)), 'USAGE')
        THEN to_regclass(format('%I.%I', schema_name, table_name))::oid
        ELSE (SELECT oid FROM pg_class WHERE relname = w.table_name::name
      AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = w.schema_name::name)) END AS root
      FROM tgcache.watches w, LATERAL (SELECT tgcache.concerns('clear', w.prefix, own)) _(is_own)
      OFFSET 0) watched;
  parents := roots;
  WHILE parents IS NOT NULL LOOP
    SELECT concat(identity, ' ', sum(hashtextextended(xmin::text COLLATE "C", inhrelid::bigint))), array_agg(inhrelid)
      INTO identity, parents FROM pg_inherits WHERE inhparent = ANY (parents);
    partitions := partitions || parents;
  END LOOP;
  -- Matching trigger names is slow, and is only needed to leave out other prefixes.
  RETURN tgcache.digest(concat_ws(' ', identity,
    extract(epoch FROM pg_postmaster_start_time()),
    (SELECT oid FROM pg_database WHERE datname = current_database()),
    pg_relation_filenode('tgcache.outbox'),
    (SELECT min(id::text) FROM tgcache.incarnation),
    (SELECT sum(hashtextextended(xmin::text COLLATE "C", oid::bigint)) FROM pg_trigger WHERE tgrelid = ANY (roots || partitions)
      AND tgname BETWEEN 'tgcache_0' AND 'tgcache_g' AND (has_all_watches OR (left(tgname, 32) IN (SELECT unnest(names))) IS TRUE)),
    hash_array_extended(ARRAY(SELECT xmin FROM pg_attribute
      WHERE attrelid = ANY (roots) AND attnum > 0 ORDER BY attrelid, attnum), 0),
    -- If a partition lacks a TRUNCATE trigger, its file shows whether it was truncated.
    (SELECT sum(hashoidextended(relfilenode, oid::bigint)) FROM pg_class WHERE oid = ANY (ARRAY(
      SELECT tgrelid FROM pg_trigger WHERE tgrelid = ANY (partitions) AND (left(tgname, 32) IN (SELECT unnest(names))) IS TRUE
      GROUP BY tgrelid, tgfoid HAVING count(*) = 1)))));
END $$;

-- It hashes first, so that a change that the inspection is too early to see alters the next hash.
CREATE OR REPLACE FUNCTION tgcache.checked_identity_of(own text) RETURNS text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  identity text := tgcache.identity_of(own);
  fault text := tgcache.find_fault(ARRAY(
    SELECT name FROM tgcache.watches WHERE tgcache.concerns('clear', prefix, own)));
BEGIN
  IF fault IS NOT NULL THEN RAISE '%: watch it again, or unwatch it', fault; END IF;
  RETURN identity;
END $$;

CREATE OR REPLACE FUNCTION tgcache.watch_name(target regclass, prefix text) RETURNS text
LANGUAGE sql STABLE STRICT SET search_path = pg_catalog, pg_temp AS $$
  SELECT 'tgcache_' || tgcache.digest(format('%s %L', target, prefix))
$$;

CREATE OR REPLACE FUNCTION tgcache.build_watch(
  target regclass, prefix text, keys text[], tags text[]
) RETURNS tgcache.watches LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  wanted tgcache.watches;
  columns text[] := ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = target AND attnum > 0);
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
  wanted.name := tgcache.watch_name(target, prefix);
  wanted.prefix := prefix;
  SELECT coalesce(jsonb_object_agg(column_name, tgcache.key_type(target, column_name)), '{}')
    INTO wanted.columns
      FROM unnest(keys || tags) template, tgcache.split_template(template, columns)
    WHERE column_name IS NOT NULL;
  wanted.code := tgcache.trigger_code(wanted, keys, tags);
  RETURN wanted;
END $$;

CREATE OR REPLACE FUNCTION tgcache.store_watch(wanted tgcache.watches) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  keeper regrole := (SELECT relowner FROM pg_class
    WHERE relname = 'outbox' AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache'));
BEGIN
  DELETE FROM tgcache.watches w WHERE name = wanted.name AND w <> wanted;
  INSERT INTO tgcache.watches SELECT wanted.* ON CONFLICT DO NOTHING;
  EXECUTE format('CREATE OR REPLACE FUNCTION tgcache.%I() RETURNS trigger LANGUAGE plpgsql
    SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS %L', wanted.name, wanted.code);
  IF NOT has_function_privilege('public', format('tgcache.%I()', wanted.name), 'EXECUTE') THEN
    EXECUTE format('GRANT EXECUTE ON FUNCTION tgcache.%I() TO PUBLIC', wanted.name);
  END IF;
  IF pg_get_userbyid(keeper) <> current_user AND pg_has_role(keeper, 'USAGE')
    AND has_schema_privilege(keeper, 'tgcache', 'CREATE')
  THEN
    EXECUTE format('ALTER FUNCTION tgcache.%I() OWNER TO %s', wanted.name, keeper);
  END IF;
END $$;

CREATE OR REPLACE FUNCTION tgcache.drop_watch(watched text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  EXECUTE format('DROP FUNCTION IF EXISTS tgcache.%I() CASCADE', watched);
  DELETE FROM tgcache.watches WHERE name = watched;
END $$;

-- The outbox owner acts for a role that was passed to allow, but only on that role's own tables.
-- Otherwise the role could copy any column of another table into the outbox and read it there.
CREATE OR REPLACE FUNCTION tgcache.check_caller(who name, watched text, target regclass)
RETURNS void LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  other regclass;
BEGIN
  IF (pg_has_role(session_user, who, 'MEMBER') AND watched ~ '^tgcache_[0-9a-f]{24}$'
    AND has_table_privilege(who, 'tgcache.outbox', 'DELETE')) IS NOT TRUE
  THEN
    RAISE insufficient_privilege USING MESSAGE = format(
      'permission denied to change watches: let the outbox owner run SELECT tgcache.allow(%L)',
      quote_ident(who));
  END IF;
  SELECT oid INTO other FROM pg_class WHERE NOT pg_has_role(who, relowner, 'USAGE')
    AND oid = ANY (target::oid
      || ARRAY(SELECT tgrelid FROM pg_trigger WHERE tgname = watched::name));
  IF FOUND THEN
    RAISE insufficient_privilege USING MESSAGE = format('must be owner of table %s', other);
  END IF;
END $$;

CREATE OR REPLACE FUNCTION tgcache.store_watch_for(
  who name, target regclass, prefix text, keys text[], tags text[]
) RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM tgcache.check_caller(who, tgcache.watch_name(target, prefix), target);
  PERFORM tgcache.store_watch(tgcache.build_watch(target, prefix, keys, tags));
END $$;

CREATE OR REPLACE FUNCTION tgcache.drop_watch_for(who name, watched text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM tgcache.check_caller(who, watched, NULL);
  PERFORM tgcache.drop_watch(watched);
END $$;

-- Returns true if the caller can change this watch without the outbox owner's help.
CREATE OR REPLACE FUNCTION tgcache.can_store(watched text) RETURNS boolean
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT has_schema_privilege('tgcache', 'CREATE')
    AND has_table_privilege('tgcache.watches', 'DELETE')
    AND NOT EXISTS (SELECT FROM pg_proc WHERE proname = watched::name
      AND pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND NOT pg_has_role(proowner, 'USAGE'))
$$;

CREATE OR REPLACE FUNCTION tgcache.add_triggers(target regclass, watched text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  step record;
  enabled "char";
BEGIN
  -- A table that had this name before may become a partition, and its trigger would be in the way.
  IF (SELECT relkind FROM pg_class WHERE oid = target) = 'p'
    AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = target AND tgname = watched::name)
  THEN
    FOR step IN SELECT tgrelid::regclass FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
      WHERE tgname = watched::name AND tgparentid = 0 AND pg_has_role(relowner, 'USAGE')
    LOOP
      EXECUTE format('DROP TRIGGER %I ON %s', watched, step.tgrelid);
    END LOOP;
  END IF;
  FOR step IN SELECT member::regclass, kinds.* FROM tgcache.family(target), (VALUES
    (watched, 'INSERT OR UPDATE OR DELETE', 'ROW'),
    (watched || '_truncate', 'TRUNCATE', 'STATEMENT')
  ) kinds(name, events, unit) ORDER BY depth LOOP
    SELECT tgenabled INTO enabled FROM pg_trigger
      WHERE tgrelid = step.member AND tgname = step.name::name;
    CONTINUE WHEN enabled = 'A';
    IF enabled IS NULL THEN
      EXECUTE format('CREATE TRIGGER %I AFTER %s ON %s FOR EACH %s EXECUTE FUNCTION tgcache.%I()',
        step.name, step.events, step.member, step.unit, watched);
    END IF;
    EXECUTE format('ALTER TABLE %s ENABLE ALWAYS TRIGGER %I', step.member, step.name);
  END LOOP;
END $$;

CREATE OR REPLACE FUNCTION tgcache.watch(
  target regclass, prefix text, keys text[] DEFAULT '{}', tags text[] DEFAULT '{}'
) RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '3s' SET client_min_messages = warning SET jit = off AS $$
DECLARE
  wanted tgcache.watches := tgcache.build_watch(target, prefix, keys, tags);
  is_working boolean;
  is_current boolean;
BEGIN
  -- Replacing a function that is older than its columns makes all connections compile it again.
  SELECT prosrc = wanted.code AND w = wanted AND NOT EXISTS (SELECT FROM pg_attribute a
      WHERE attrelid = target AND wanted.columns -> attname::text IS NOT NULL
      AND age(a.xmin) BETWEEN 0 AND age(p.xmin)::bigint - 1)
    INTO is_current FROM tgcache.watches w, pg_proc p
    WHERE w.name = wanted.name AND p.oid = to_regproc(format('tgcache.%I', wanted.name))
    AND tgcache.templates_of(w.code) = tgcache.templates_of(wanted.code) AND tgcache.templates_of(prosrc) = tgcache.templates_of(wanted.code);
  is_working := FOUND AND tgcache.find_fault(ARRAY[wanted.name]) IS NULL;
  IF NOT is_working THEN
    PERFORM tgcache.check_restored();
    -- No open transaction may have written the table with the old code.
    EXECUTE format('LOCK %s IN SHARE ROW EXCLUSIVE MODE', target);
    IF tgcache.can_store(wanted.name) THEN PERFORM tgcache.store_watch(wanted);
    ELSE PERFORM tgcache.store_watch_for(current_user, target, prefix, keys, tags);
    END IF;
    PERFORM tgcache.add_triggers(target, wanted.name);
  ELSIF NOT is_current OR EXISTS (SELECT FROM tgcache.family(target)
    WHERE (SELECT oid FROM pg_trigger
    WHERE tgrelid = member AND tgname = (wanted.name || '_truncate')::name) IS NULL)
  THEN
    -- No change is missed without these improvements, so they can be left to a later call.
    BEGIN
      SET LOCAL lock_timeout = '100ms';
      EXECUTE format('LOCK ONLY %s IN SHARE UPDATE EXCLUSIVE MODE NOWAIT', target);
      -- Another call may have replaced the templates before we got the lock.
      PERFORM FROM tgcache.watches w WHERE w.name = wanted.name AND tgcache.templates_of(w.code) = tgcache.templates_of(wanted.code);
      IF NOT FOUND THEN RETURN; END IF;
      IF tgcache.can_store(wanted.name) THEN PERFORM tgcache.store_watch(wanted);
    ELSE PERFORM tgcache.store_watch_for(current_user, target, prefix, keys, tags);
    END IF;
      PERFORM tgcache.add_triggers(target, wanted.name);
    EXCEPTION WHEN lock_not_available OR insufficient_privilege OR read_only_sql_transaction
      OR object_not_in_prerequisite_state THEN
      RAISE LOG 'tgcache left the working triggers of % as they are: %', target, SQLERRM;
    END;
  END IF;
END $$;

-- It takes a name, because the table may be gone. It finds that by the caller's search_path.
CREATE OR REPLACE FUNCTION tgcache.unwatch(target text, prefix text) RETURNS boolean
LANGUAGE plpgsql SET lock_timeout = '3s' SET client_min_messages = warning SET jit = off AS $$
DECLARE
  parts text[] := parse_ident(target);
  schemas text[] := CASE cardinality(parts) WHEN 1 THEN current_schemas(false)::text[]
    ELSE ARRAY[parts[cardinality(parts) - 1]] END;
  watched text;
BEGIN
  PERFORM pg_advisory_xact_lock(1952932706, hashtext(concat(schemas, parts, prefix)));
  SELECT name INTO watched FROM tgcache.watches w WHERE w.prefix = unwatch.prefix
    AND table_name = parts[cardinality(parts)] AND schema_name = ANY (schemas)
    ORDER BY array_position(schemas, schema_name) LIMIT 1;
  -- A schema-only dump has the triggers, but not their row.
  IF NOT FOUND THEN
    SELECT tgname INTO watched FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      JOIN pg_trigger ON tgrelid = c.oid AND tgname = tgcache.watch_name(c.oid, prefix)::name
      WHERE relname = parts[cardinality(parts)]::name AND nspname = ANY (schemas)
      ORDER BY array_position(schemas, nspname::text) LIMIT 1;
  END IF;
  IF NOT FOUND THEN RETURN false; END IF;
  IF tgcache.can_store(watched) OR pg_has_role((SELECT relowner FROM pg_class
    WHERE relname = 'outbox' AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache')), 'USAGE')
  THEN PERFORM tgcache.drop_watch(watched);
  ELSE PERFORM tgcache.drop_watch_for(current_user, watched);
  END IF;
  RETURN true;
END $$;

-- As it is STABLE, all its queries have the snapshot that it returns as the cursor.
CREATE OR REPLACE FUNCTION tgcache.read(
  own text, known_receipt text, known_cursor pg_snapshot, rows_max integer, is_for_proof boolean
) RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET jit = off
  SET enable_seqscan = off SET enable_bitmapscan = off SET plan_cache_mode = force_generic_plan
  SET enable_sort = off SET work_mem = '32MB' AS $$
DECLARE
  stored tgcache.prefixes;
  since pg_snapshot;
  upto pg_snapshot := pg_current_snapshot();
  invalidations json;
  scan_limit bigint := rows_max;
  scanned bigint;
  names bigint := 0;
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
  SELECT count(*), json_agg(CASE
      WHEN length(coalesce(tag, substr(name, length(own) + 1))) <= 2000
      THEN ARRAY[kind, coalesce(tag, substr(name, length(own) + 1))]
      ELSE ARRAY['clear', left(substr(name, length(own) + 1), 200)] END)
    INTO scanned, invalidations FROM (SELECT kind, name, tag FROM (
      SELECT * FROM tgcache.outbox
        WHERE xid >= pg_snapshot_xmax(since) AND xid < pg_snapshot_xmax(upto)
      UNION ALL
      SELECT * FROM tgcache.outbox WHERE xid = ANY (ARRAY(
        SELECT late FROM pg_snapshot_xip(since) late WHERE pg_visible_in_snapshot(late, upto)))
    ) committed WHERE tgcache.concerns(kind, name, own) LIMIT scan_limit + 1) limited;
  -- A bulk write may repeat a few names. If it has too many, a short scan usually shows that.
  WHILE scanned > scan_limit AND names <= rows_max AND scan_limit < 1000000 LOOP
    scan_limit := CASE names WHEN 0 THEN 3 * rows_max ELSE 1000000 END;
    SELECT sum(repeats), count(*), json_agg(CASE
      WHEN length(coalesce(tag, substr(name, length(own) + 1))) <= 2000
      THEN ARRAY[kind, coalesce(tag, substr(name, length(own) + 1))]
      ELSE ARRAY['clear', left(substr(name, length(own) + 1), 200)] END)
      INTO scanned, names, invalidations FROM (
        SELECT kind, name, tag, count(*) AS repeats FROM (SELECT kind, name, tag FROM (
      SELECT * FROM tgcache.outbox
        WHERE xid >= pg_snapshot_xmax(since) AND xid < pg_snapshot_xmax(upto)
      UNION ALL
      SELECT * FROM tgcache.outbox WHERE xid = ANY (ARRAY(
        SELECT late FROM pg_snapshot_xip(since) late WHERE pg_visible_in_snapshot(late, upto)))
    ) committed WHERE tgcache.concerns(kind, name, own) LIMIT scan_limit + 1) limited
        GROUP BY kind, name, tag LIMIT rows_max + 1) grouped;
  END LOOP;
  IF scanned > scan_limit OR names > rows_max THEN invalidations := '[["clear", ""]]'; END IF;
  RETURN json_build_object(
    'receipt', stored.receipt, 'cursor', upto, 'invalidations', coalesce(invalidations, '[]'));
END $$;

CREATE OR REPLACE FUNCTION tgcache.claim(
  own text, new_receipt text, own_receipts text[], new_holder text
) RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET jit = off
  SET enable_seqscan = off SET enable_bitmapscan = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  rival tgcache.prefixes;
  upto pg_snapshot;
BEGIN
  SET LOCAL lock_timeout = '2s';
  PERFORM pg_advisory_xact_lock(1952932705, 1);
  SET LOCAL lock_timeout = '500ms';
  PERFORM tgcache.check_restored();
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
    tgcache.checked_identity_of(own), new_receipt, pg_current_snapshot()
  ) RETURNING applied INTO upto;
  PERFORM set_config('synchronous_commit', 'off', true);
  RETURN upto;
END $$;

CREATE OR REPLACE FUNCTION tgcache.settle(
  own text, old_receipt text, new_receipt text, upto pg_snapshot
) RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET jit = off
  SET enable_seqscan = off SET enable_bitmapscan = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  stored tgcache.prefixes;
  first_late xid8;
  last_xid xid8;
  last_id bigint;
BEGIN
  SET LOCAL lock_timeout = '2s';
  PERFORM pg_advisory_xact_lock(1952932705, 1);
  SET LOCAL lock_timeout = '500ms';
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

-- Lets a role run the relay, invalidate, watch its own tables and dump ours.
CREATE OR REPLACE FUNCTION tgcache.allow(who regrole) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  EXECUTE format('GRANT USAGE ON SCHEMA tgcache TO %1$s;
    GRANT SELECT ON ALL TABLES IN SCHEMA tgcache TO %1$s;
    GRANT INSERT, UPDATE, DELETE ON tgcache.outbox, tgcache.prefixes, tgcache.incarnation TO %1$s;
    GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA tgcache TO %1$s', who);
END $$;

CREATE OR REPLACE FUNCTION tgcache.version() RETURNS integer
  LANGUAGE sql AS 'SELECT 2';

FOR item IN SELECT 'FUNCTION ' || oid::regprocedure AS object, proowner AS owner
    FROM pg_proc WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND proname = ANY (ARRAY[E'check_restored', E'concerns', E'recover_templates', E'key_type', E'quote_name', E'split_template', E'array_code', E'trigger_code', E'templates_of', E'digest', E'family', E'find_fault', E'identity_of', E'checked_identity_of', E'watch_name', E'build_watch', E'store_watch', E'drop_watch', E'check_caller', E'store_watch_for', E'drop_watch_for', E'can_store', E'add_triggers', E'watch', E'unwatch', E'read', E'claim', E'settle', E'allow', E'version']::text[]::name[])
  UNION ALL SELECT 'TABLE ' || oid::regclass, relowner FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox', E'prefixes', E'incarnation', E'watches', E'backlog']::text[]::name[])
LOOP
  IF starts_with(item.object, 'FUNCTION') THEN
    EXECUTE format('GRANT EXECUTE ON %s TO PUBLIC', item.object);
  END IF;
  IF item.owner <> keeper AND has_schema_privilege(keeper, 'tgcache', 'CREATE') THEN
    EXECUTE format('ALTER %s OWNER TO %s', item.object, keeper);
  END IF;
END LOOP;

PERFORM tgcache.store_watch(ROW(name, schema_name, table_name, prefix, columns,
    tgcache.trigger_code(w,
      ARRAY(SELECT jsonb_array_elements_text(templates -> 'keys')),
      ARRAY(SELECT jsonb_array_elements_text(templates -> 'tags'))))::tgcache.watches)
  FROM unnest(ARRAY(SELECT outdated FROM tgcache.watches outdated
    WHERE NOT starts_with(code, '-- ') AND tgcache.can_store(name) FOR UPDATE)) w,
    tgcache.recover_templates(code) templates;
END IF;
IF (SELECT pg_has_role(nspowner, 'USAGE')
  FROM pg_namespace WHERE nspname = 'tgcache') THEN COMMENT ON SCHEMA tgcache IS 'Invalidations for tgcache, version 2'; END IF;

IF NOT EXISTS (SELECT FROM pg_proc WHERE proname = 'tgcache_invalidate') THEN
  EXECUTE format($function$
    CREATE FUNCTION %I.tgcache_invalidate(key text) RETURNS void LANGUAGE plpgsql STRICT AS $$
    BEGIN INSERT INTO tgcache.outbox (kind, name, tag) VALUES ('key', $1, NULL); END $$
  $function$, home);
END IF;
IF NOT EXISTS (SELECT FROM pg_proc WHERE proname = 'tgcache_invalidate_tag') THEN
  EXECUTE format($function$
    CREATE FUNCTION %I.tgcache_invalidate_tag(prefix text, tag text) RETURNS void LANGUAGE plpgsql STRICT AS $$
    BEGIN INSERT INTO tgcache.outbox (kind, name, tag) VALUES ('tag', $1, $2); END $$
  $function$, home);
END IF;
IF NOT EXISTS (SELECT FROM pg_proc WHERE proname = 'tgcache_clear') THEN
  EXECUTE format($function$
    CREATE FUNCTION %I.tgcache_clear(start text) RETURNS void LANGUAGE plpgsql STRICT AS $$
    BEGIN INSERT INTO tgcache.outbox (kind, name, tag) VALUES ('clear', $1, NULL); END $$
  $function$, home);
END IF;
FOR item IN SELECT DISTINCT proowner::regrole FROM pg_proc
    WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND prosecdef
    AND NOT has_table_privilege(proowner, (SELECT oid FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'tgcache') AND relname = ANY (ARRAY[E'outbox']::text[]::name[])), 'INSERT') LOOP
  EXECUTE format('GRANT ALL ON SCHEMA tgcache TO %1$s; GRANT INSERT ON tgcache.outbox TO %1$s;
    GRANT SELECT ON tgcache.outbox, tgcache.prefixes, tgcache.incarnation, tgcache.watches TO %1$s;
    GRANT INSERT, DELETE ON tgcache.watches TO %1$s', item.proowner);
END LOOP;

IF pg_get_serial_sequence('tgcache.outbox', 'id') IS NOT NULL THEN
  -- Waiting for this lock cancels an autovacuum, and doesn't hold up writers.
  LOCK tgcache.outbox IN SHARE UPDATE EXCLUSIVE MODE;
  SET LOCAL lock_timeout = '200ms';
  FOR attempt IN 1 .. 3 LOOP
    BEGIN
      ALTER TABLE tgcache.outbox ALTER id DROP IDENTITY;
      ALTER TABLE tgcache.outbox ALTER id SET DEFAULT (pg_stat_get_xact_tuples_inserted('tgcache.outbox'::regclass) * 1073741824
    + (date_part('epoch', clock_timestamp()) * 1000000)::bigint);
      EXIT;
    EXCEPTION WHEN lock_not_available THEN
      IF attempt = 3 THEN RAISE; END IF;
      PERFORM pg_sleep(0.2);
    END;
  END LOOP;
END IF;
PERFORM set_config('lock_timeout', saved_timeout, true),
  set_config('client_min_messages', saved_messages, true);
EXCEPTION WHEN OTHERS THEN
  IF installed = 0 THEN RAISE; END IF;
  RAISE WARNING 'the schema tgcache was not upgraded or repaired: %', SQLERRM
    USING HINT = 'Run this statement again as the owner of the outbox.';
END $install$;
