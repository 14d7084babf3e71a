using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary>The Akka dispatchers for a node's event loops. <c>akkakv.conf</c> configures the first; the others mirror it.</summary>
internal static class LoopDispatchers
{
    private const string First = "akkakv.dispatchers.loop";

    /// <summary>The name of a loop's dispatcher.</summary>
    public static string NameOf(int loop) => loop == 0 ? First : string.Create(CultureInfo.InvariantCulture, $"{First}-{loop}");

    /// <summary>The configuration of all dispatchers but the first.</summary>
    public static string Hocon(int loops)
    {
        var hocon = new StringBuilder();
        for (var loop = 1; loop < loops; loop++)
        {
            hocon.AppendLine(
                CultureInfo.InvariantCulture,
                $"{NameOf(loop)} {{ type = Dispatcher, executor = \"{typeof(LoopExecutorConfigurator).FullName}, AkkaKv.Node\", " +
                $"throughput = 30, loop = {loop} }}");
        }

        return hocon.ToString();
    }
}
