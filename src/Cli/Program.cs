using AkkaKv.Cli;

if (args is [CommandSupervisor.Argument, var input, var output, var duration, .. var command])
    return await CommandSupervisor.RunAsync(input, output, duration, command);

SqlAddress.EnableCultures(args);
using var stop = StopSignals.Listen();
var terminal = Terminal.OfThisProcess(stop);
if (args is ["node", ..])
    return (int)await QueuedOutput.RunAsync(terminal, queued => CliApplication.RunAsync(args, queued));
return (int)await CliApplication.RunAsync(args, terminal);
