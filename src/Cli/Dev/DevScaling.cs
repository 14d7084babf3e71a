using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>A local autoscaler's limits and its connection to this process, which starts and stops the nodes.</summary>
/// <param name="Minimum">The minimum number of nodes, which is also the number at the first start.</param>
/// <param name="Maximum">The maximum number of nodes.</param>
/// <param name="Address">The address of the <see cref="ScalingListener"/>.</param>
/// <param name="Token">The bearer token for it.</param>
internal sealed record DevScaling(int Minimum, int Maximum, Uri Address, string Token)
{
    private const string Separator = "..";

    /// <summary>
    /// The autoscaler's part of a node's configuration. Its intervals are shorter than in a real cluster, so that users soon see an effect.
    /// </summary>
    public string Config => string.Create(CultureInfo.InvariantCulture, $$"""
          autoscale {
            mode = on
            provider = local
            least = {{Minimum}}
            most = {{Maximum}}
            interval = 1s
            grow-after = 10s
            shrink-after = 1m
            cool-down = 15s
            local {
              url = "{{Address}}"
              token = "{{Token}}"
            }
          }

        """);

    /// <summary>Parses a range like "3..6".</summary>
    /// <exception cref="CliException">The text is not a valid range.</exception>
    public static (int Minimum, int Maximum) Parse(string text)
    {
        var parts = text.Split(Separator);
        if (parts is [var first, var last] && IsNumber(first, out var min) && IsNumber(last, out var max)
            && min > 0 && min <= max && max <= DevPlan.NodesLimit)
            return (min, max);
        throw CliException.Usage($"--autoscale {text} is not a range MIN{Separator}MAX, such as 3..6, between 1 and {DevPlan.NodesLimit}.");

        static bool IsNumber(string part, out int number) =>
            int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out number);
    }
}
