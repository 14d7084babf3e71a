using System.Text;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>The result of parsing a file for import, without a server.</summary>
/// <param name="Records">Each record, or the reason that it is invalid.</param>
/// <param name="Notices">The notices printed for the user.</param>
internal sealed record ReadSource(List<(long Line, ImportRecord? Record, string? Error)> Records, List<string> Notices)
{
    public static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Keys and values as text, as in <c>a=1 b=2</c>.</summary>
    public string Text => string.Join(' ', Records.Select(each =>
        each.Record is { Row: var row } ? $"{Encoding.UTF8.GetString(row.Key)}={Encoding.UTF8.GetString(row.Versions[0].Value ?? [])}" : $"({each.Error})"));

    public IEnumerable<KvRow> Rows => Records.Select(each => each.Record?.Row ?? throw new FormatException($"line {each.Line}: {each.Error}"));

    public KvRow OnlyRow => Rows.Single();

    public static Task<ReadSource> OfAsync(string text, string name = "file", ImportOptions? options = null) =>
        OfAsync(Encoding.UTF8.GetBytes(text), name, options);

    public static async Task<ReadSource> OfAsync(byte[] bytes, string name = "file", ImportOptions? options = null, Func<Stream, Stream>? wrap = null)
    {
        var notices = new List<string>();
        var stream = new MemoryStream(bytes);
        await using var source = new FileSource(wrap?.Invoke(stream) ?? stream, name, options ?? new ImportOptions(), new FakeTimeProvider(Now), notices.Add);
        var records = new List<(long, ImportRecord?, string?)>();
        await foreach (var item in source.ReadAsync(CancellationToken.None))
        {
            try
            {
                if (item.Parse is not null)
                    records.Add((item.Line, item.Parse(), null));
            }
            catch (FormatException exception)
            {
                records.Add((item.Line, null, exception.Message));
            }
        }

        return new ReadSource(records, notices);
    }
}
