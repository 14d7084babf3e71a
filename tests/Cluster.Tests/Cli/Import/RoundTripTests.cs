using System.Globalization;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli.Tests;

/// <summary>Import restores what export writes. The records are random combinations of known edge cases.</summary>
[Soak("tools")]
public sealed class RoundTripTests : IDisposable
{
    private static readonly byte[][] Parts =
    [
        .. new[] { "a", "key", "{", "}", "\"", "[", "\\", "\t", "\n", "\r\n", "\0", " ", "=", ";", ";;", "%", "+", "&", "#", "/", "//", ".", "..", "é", "😀", "\u009b", "\u202e", "\u2028", "\ufeff", "\ufffe" }
            .Select(Encoding.UTF8.GetBytes),
        [0xff], [0x80], [0xc2], [0xed, 0xa0, 0x80], "{\"key\":\"a\",\"value\":\"b\"}"u8.ToArray(),
    ];

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task File_should_be_read_as_the_rows_that_it_was_written_from(int seed)
    {
        var random = new Random(seed);
        for (var count = 0; count < 4000; count++)
        {
            var format = random.Next(5) switch
            {
                0 => RecordFormat.Json,
                1 => new RecordFormat(FormatKind.Csv),
                2 => new RecordFormat(FormatKind.Tsv, ";;"),
                3 => new RecordFormat(FormatKind.Tsv, "="),
                _ => new RecordFormat(FormatKind.Tsv),
            };
            var rows = Enumerable.Range(0, random.Next(1, 4)).Select(_ => Row(random, siblings: format.Kind == FormatKind.Json ? random.Next(1, 4) : 1)).ToList();
            using var file = new MemoryStream();
            var writer = RowWriter.Create(file, format, takeFirst: false);
            writer.AllowsLoss = true;
            try
            {
                rows.ForEach(writer.Write);
                writer.Complete();
            }
            catch (CliException refused)
            {
                Assert.Equal("NotExportable", refused.Error);
                continue;
            }

            if (writer.Warnings.Any(warning => warning.Contains("carriage return", StringComparison.Ordinal)))
                continue;

            // Tab-separated lines need no --format unless export warned about them.
            var isTold = format.Separator is not null || writer.Warnings.Any(warning => warning.Contains("--format tsv", StringComparison.Ordinal));
            var where = $"seed {seed}, file {count}, {(isTold ? "told" : "not told")}: {Convert.ToBase64String(file.ToArray())}";
            ReadSource read;
            try
            {
                read = await ReadSource.OfAsync(file.ToArray(), "f", new ImportOptions { Format = isTold ? format : null });
            }
            catch (CliException refused)
            {
                throw new InvalidOperationException(where, refused);
            }

            var expected = format.Kind == FormatKind.Tsv ? rows.Select(row => row with { Versions = [new KvVersion(row.Versions[0].Value, null, null)] }) : rows;
            Assert.True(expected.Select(Text).SequenceEqual(read.Records.Select(each => each.Record is null ? each.Error! : Text(each.Record.Row))), where);
        }
    }

    [Fact]
    public async Task Import_should_restore_what_export_wrote_with_siblings_and_expiries()
    {
        const int Seed = 3;
        var random = new Random(Seed);
        await using var source = await StartAsync("source");
        await using var target = await StartAsync("target");
        using (var client = new KvClient(new ServerSet([source.HttpAddress], TimeProvider.System), RetryPolicy.Default, TimeProvider.System))
        {
            for (var count = 0; count < 100; count++)
            {
                var (key, context) = (Bytes(random, 1), (string?)null);
                foreach (var version in Row(random, siblings: random.Next(1, 6)).Versions)
                {
                    // The later versions replace the first and are concurrent with each other.
                    var response = await client.SendAsync(Write(key, version, context), TimeSpan.FromSeconds(60), CancellationToken.None);
                    Assert.True(response.IsSuccess, $"{KvJson.Display(key)}: {response.Error.Message}");
                    context ??= response.Context;
                }
            }
        }

        var exported = await ExportAsync(source, "first");
        var imported = await CliRun.Of("import", _folder["first"], "--server", target.HttpAddress.ToString());
        Assert.True(imported.ExitCode == ExitCode.Success, imported.Error);

        Assert.Contains(exported, row => row.Contains(" | ", StringComparison.Ordinal));
        Assert.Equal(exported, await ExportAsync(target, "second"));

        // Import again, over the existing data.
        await CliRun.Of("import", _folder["first"], "--server", target.HttpAddress.ToString());
        Assert.Equal(exported, await ExportAsync(target, "third"));
    }

    private static KvRequest Write(byte[] key, KvVersion version, string? context) => version.Value is null
        ? KvRequest.Delete(key, null, new WriteConditions(Context: context))
        : KvRequest.Put(key, version.Value, version.ContentType, conditions: new WriteConditions(Context: context), timeToLive: version.ExpiresAt - DateTimeOffset.UtcNow);

    private async Task<List<string>> ExportAsync(AkkaKvNode node, string name)
    {
        var run = await CliRun.Of("export", _folder[name], "--sort", "--server", node.HttpAddress.ToString());
        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        return [.. (await File.ReadAllLinesAsync(_folder[name])).Select(line => Text(KvRow.Parse(Encoding.UTF8.GetBytes(line))))];
    }

    private Task<AkkaKvNode> StartAsync(string name) => AkkaKvNode.StartAsync(NodeSettings.FromHocon(
        $$"""
        akkakv {
          node { name = {{name}}, data-directory = "{{_folder[name]}}" }
          remote.port = {{DevPortOf()}}
          http.port = 0
          cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1, partitions = 8 }
          log-level = error
        }
        """));

    private static string DevPortOf() => Cluster.Tests.ProcessCluster.FreePorts(1)[0].ToString(CultureInfo.InvariantCulture);

    private static KvRow Row(Random random, int siblings)
    {
        var versions = Enumerable.Range(0, siblings).Select(_ => new KvVersion(
            Bytes(random, 0),
            Version: null,
            random.Next(3) switch { 0 => null, 1 => "text/plain; charset=utf-8", _ => "a/b; c=\"\\\" d\"" },
            random.Next(3) == 0 ? DateTimeOffset.UnixEpoch.AddYears(90).AddHours(random.Next(1000)) : null)).ToList();
        if (siblings > 1 && random.Next(3) == 0) versions[^1] = new KvVersion(null, null, null);
        return new KvRow(Bytes(random, 1), versions);
    }

    private static byte[] Bytes(Random random, int least) => [.. Enumerable.Range(0, random.Next(least, 6)).SelectMany(_ => Parts[random.Next(Parts.Length)])];

    /// <summary>Omits versions, which each cluster assigns, and rounds expiration times to the hour to allow for transfer time.</summary>
    private static string Text(KvRow row) => Convert.ToHexString(row.Key) + ": " + string.Join(" | ", row.Versions.Select(version =>
        $"{(version.Value is null ? "deleted" : Convert.ToHexString(version.Value))} {version.ContentType} {version.ExpiresAt?.AddMinutes(30).UtcDateTime:yyyy-MM-dd HH}").Order(StringComparer.Ordinal));
}
