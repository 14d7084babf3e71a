using System.CommandLine;

namespace AkkaKv.Cli;

internal static class TourCommand
{
    private const string Description =
        "Take a guided tour on a temporary cluster. Name stations to run only those. The tour does not pause if its output is redirected.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("tour", Description);
        var names = Stations.All.Select(station => station.Name).ToArray();
        var only = new Argument<string[]>("STATION") { Description = string.Join(", ", names), Arity = ArgumentArity.ZeroOrMore };
        only.AcceptOnlyFromAmong(names);
        var httpPort = IntegerOption.Create("--http-port", "First HTTP port (one per node)", 1, DevPlan.PortLimit, 9081);
        var remotePort = IntegerOption.Create("--remote-port", "First Akka port (one per node)", 1, DevPlan.PortLimit, 9053);
        command.Add(only);
        command.Add(httpPort);
        command.Add(remotePort);
        command.SetAction(async (parsed, stop) =>
        {
            var chosen = parsed.GetValue(only) is { Length: > 0 } some ? some : names;
            await using var runner = new TourRunner(terminal, parsed.GetValue(httpPort), parsed.GetValue(remotePort), stop);
            await runner.RunAsync([.. Stations.All.Where(station => chosen.Contains(station.Name))]);
            return (int)ExitCode.Success;
        });
        return command;
    }
}
