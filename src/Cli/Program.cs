using AkkaKv.Cli;

if (args is [CommandSupervisor.Argument, var input, var output, var duration, .. var command])
    return await CommandSupervisor.RunAsync(input, output, duration, command);

SqlAddress.EnableCultures(args);
using var stop = StopSignals.Listen();
return (int)await CliApplication.RunAsync(args, Terminal.OfThisProcess(stop));
