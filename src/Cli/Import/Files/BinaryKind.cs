namespace AkkaKv.Cli;

/// <summary>Recognizes binary formats by their signatures and explains how to convert them.</summary>
internal static class BinaryKind
{
    private const string ImportFromRedis =
        "Start a Redis or Valkey server on this data, and import from it: akkakv import --redis redis://HOST:6379";

    /// <summary>Returns a description of the file and the next step for the user, or null if the file may be text.</summary>
    public static (string What, string NextStep)? Of(ReadOnlySpan<byte> head) => head switch
    {
        _ when IsRedisSnapshot(head) => ("a Redis snapshot (RDB)", ImportFromRedis),
        _ when IsRedisLog(head) => ("a Redis append-only file (AOF)", ImportFromRedis),
        _ when head.StartsWith("file "u8) && head.IndexOf(".aof seq "u8) > 0 && !head.Contains((byte)'\t') =>
            ("the manifest of a Redis append-only file (AOF)", ImportFromRedis),
        _ when head.Length > 20 && head[16..].StartsWith((ReadOnlySpan<byte>)[0xed, 0xda, 0x0c, 0xed]) =>
            ("an etcd snapshot", "Export the keys as JSON instead: etcdctl get --prefix '' -w json > dump.json"),
        _ when IsArchive(head) && head.StartsWith("meta.json\0"u8) =>
            ("a Consul snapshot", "Export the keys as JSON instead: consul kv export > dump.json"),
        _ when IsArchive(head) => ("a tar archive", "Import each file separately: tar -xOf ARCHIVE FILE | akkakv import -"),
        _ when head.StartsWith("SQLite format 3\0"u8) => ("an SQLite database", "Specify a table: akkakv import --sql FILE --table NAME"),
        _ when head.StartsWith("PGDMP\u0001"u8) =>
            ("a PostgreSQL dump", "Import from the database itself: akkakv import --sql postgres://USER@HOST/DATABASE --table NAME"),
        [(byte)'P', (byte)'K', 3, 4, ..] => ("an Excel workbook or a ZIP archive", "Save it as CSV or extract the archive."),
        [0xd0, 0xcf, 0x11, 0xe0, ..] => ("an Excel workbook", "Save it as CSV."),
        [(byte)'P', (byte)'A', (byte)'R', (byte)'1', < 0x20, ..] => ("a Parquet file", "Convert it to CSV or JSON Lines."),
        [(byte)'B', (byte)'Z', (byte)'h', _, 0x31, 0x41, 0x59, 0x26, ..] =>
            ("compressed with bzip2", "Decompress it first: bzcat FILE | akkakv import -"),
        [0xfd, (byte)'7', (byte)'z', (byte)'X', (byte)'Z', 0, ..] =>
            ("compressed with xz", "Decompress it first: xzcat FILE | akkakv import -"),
        [0x04, 0x22, 0x4d, 0x18, ..] => ("compressed with lz4", "Decompress it first: lz4 -dc FILE | akkakv import -"),
        _ => null,
    };

    /// <summary>The signature has nine bytes, such as REDIS0011 or VALKEY080, and an opcode follows it.</summary>
    private static bool IsRedisSnapshot(ReadOnlySpan<byte> head) =>
        (head.StartsWith("REDIS"u8) || head.StartsWith("VALKEY"u8)) && head is [_, _, _, _, _, _, _, _, _, >= 0xf0, ..]
        && !head[6..9].ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <summary>The file is a sequence of RESP arrays, which a timestamp may precede.</summary>
    private static bool IsRedisLog(ReadOnlySpan<byte> head)
    {
        if (head.StartsWith("#TS:"u8)) head = head[(head.IndexOf((byte)'\n') + 1)..];
        return head is [(byte)'*', >= (byte)'1' and <= (byte)'9', ..] && head[1..].TrimStart("0123456789"u8).StartsWith("\r\n$"u8);
    }

    private static bool IsArchive(ReadOnlySpan<byte> head) => head.Length > 262 && head[257..].StartsWith("ustar"u8);
}
