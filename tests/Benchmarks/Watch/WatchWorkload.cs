using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>What one watcher watches.</summary>
internal readonly record struct WatchTarget(string Key, bool IsPrefix);

/// <summary>The targets of the watchers, and the keys that are written.</summary>
/// <param name="Name">The name for <c>--only</c>.</param>
/// <param name="Title">The heading of its table.</param>
/// <param name="WritesPerSecond">The fixed write rate.</param>
/// <param name="SharedTarget">The target of all watchers; null if each has its own key.</param>
internal sealed record WatchWorkload(string Name, string Title, int WritesPerSecond, WatchTarget? SharedTarget)
{
    private const string Prefix = "watched/";

    public static IReadOnlyList<WatchWorkload> All { get; } =
    [
        new("keys", "one key each, 1,000 writes/s", 1000, null),
        new("key", "the same key, 2 writes/s", 2, new WatchTarget(Numbered(0), IsPrefix: false)),
        new("prefix", "the same prefix, 2 writes/s", 2, new WatchTarget(Prefix, IsPrefix: true)),
    ];

    public WatchTarget TargetOf(int watcher) => SharedTarget ?? new WatchTarget(Numbered(watcher), IsPrefix: false);

    public string KeyOf(long write, int watchers) => SharedTarget is { IsPrefix: false } target ? target.Key : Numbered(write % watchers);

    public int EventsPerWrite(int watchers) => SharedTarget is null ? 1 : watchers;

    private static string Numbered(long number) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number:D8}");
}
