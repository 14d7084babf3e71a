using System.Globalization;
using AkkaKv.Fuzz;

try
{
    switch (args)
    {
        case ["run", var name, var duration] when int.TryParse(duration, CultureInfo.InvariantCulture, out var seconds) && seconds > 0:
            return AflSession.Run(name == "all" ? [.. FuzzTargets.Names] : [FuzzTargets.Find(name)], seconds) ? 0 : 1;
        case ["replay", var name, _, ..]:
            return Replay.Run(FuzzTargets.Find(name), args[2..]) ? 0 : 1;
        case [AflSession.WorkerCommand, var name]:
            AflSession.Serve(name);
            return 0;
        default:
            Console.Error.WriteLine($"""
                Usage:
                  run TARGET|all SECONDS   Fuzz with AFL++, for this many seconds per target
                  replay TARGET FILE...    Run saved inputs, and print each failure
                Targets: {string.Join(", ", FuzzTargets.Names)}
                """);
            return 2;
    }
}
catch (FuzzSetupException error)
{
    Console.Error.WriteLine(error.Message);
    return 2;
}
