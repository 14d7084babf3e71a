using System.Globalization;

namespace AkkaKv.Storage.Tests;

/// <summary>
/// Environment variables for heavy runs: AKKAKV_CRASH_POINTS (crashes per crash test, default 200), AKKAKV_KILLS (process kills, default
/// 10), AKKAKV_FLIP_STRIDE (the distance between corrupted bytes, default 5), AKKAKV_SEED (the first seed of randomized tests, random by
/// default and printed on failure), AKKAKV_WRITE_GOLDEN=1 (write the golden files to the source tree instead of comparing them).
/// </summary>
internal static class Settings
{
    public static int CrashPoints { get; } = Number("AKKAKV_CRASH_POINTS") ?? 200;

    public static int FlipStride { get; } = Number("AKKAKV_FLIP_STRIDE") ?? 5;

    public static int Kills { get; } = Number("AKKAKV_KILLS") ?? 10;

    public static int Seed { get; } = Number("AKKAKV_SEED") ?? Random.Shared.Next(1_000_000);

    public static bool WriteGolden { get; } = Number("AKKAKV_WRITE_GOLDEN") == 1;

    private static int? Number(string variable) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number) ? number : null;
}
