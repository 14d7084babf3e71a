using System.Globalization;

namespace AkkaKv.Node;

/// <summary>Finds how many CPUs count as full utilization. <see cref="Environment.ProcessorCount"/> rounds a quota up.</summary>
internal static class CpuLimits
{
    /// <summary>The environment variable in which a manifest passes the container's CPU request.</summary>
    public const string RequestVariable = "AKKAKV_CPU_REQUEST_MILLICORES";

    private const string Hierarchy = "/sys/fs/cgroup";

    public static double OfThisProcess() => Of(Environment.ProcessorCount, Environment.GetEnvironmentVariable(RequestVariable), ReadFile);

    /// <summary>Returns the cgroup's limit, or else the container's request, or else the number of processors.</summary>
    /// <param name="processors">The number of processors, which is also the upper bound.</param>
    /// <param name="requestMillicores">The value of <see cref="RequestVariable"/>. Kubernetes passes 0 if there is no request.</param>
    /// <param name="readFile">Returns a file's text, or null if it cannot be read.</param>
    public static double Of(int processors, string? requestMillicores, Func<string, string?> readFile)
    {
        var memberships = (readFile("/proc/self/cgroup") ?? "").Split('\n');
        var limit = memberships.SelectMany(membership => QuotasOf(membership, readFile)).Min();
        return Math.Min(processors, limit ?? Ratio(requestMillicores, "1000") ?? processors);
    }

    /// <summary>The quotas of a cgroup and of its ancestors. A container often sees its own cgroup as the root.</summary>
    private static IEnumerable<double?> QuotasOf(string membership, Func<string, string?> readFile)
    {
        if (membership.Split(':', 3) is not [_, var controllers, var path]) yield break;
        var names = path.Split('/', StringSplitOptions.RemoveEmptyEntries);
        for (var depth = 0; depth <= names.Length; depth++)
        {
            var group = string.Concat(names.Take(depth).Select(name => "/" + name));
            if (controllers.Length == 0 && readFile($"{Hierarchy}{group}/cpu.max")?.Split(' ') is [var quota, var period])
                yield return Ratio(quota, period);
            if (controllers.Split(',').Contains("cpu"))
            {
                var directory = $"{Hierarchy}/{controllers}{group}";
                yield return Ratio(readFile($"{directory}/cpu.cfs_quota_us"), readFile($"{directory}/cpu.cfs_period_us"));
            }
        }
    }

    /// <summary>Null unless both texts are positive numbers. An unlimited quota is "max" in cgroup v2, and -1 in v1.</summary>
    private static double? Ratio(string? dividend, string? divisor) => Positive(dividend) / Positive(divisor);

    private static double? Positive(string? text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out var number) && number > 0 ? number : null;

    private static string? ReadFile(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllText(path) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
