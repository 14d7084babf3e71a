namespace AkkaKv.Fuzz;

/// <summary>Runs saved inputs without AFL++.</summary>
internal static class Replay
{
    /// <summary>Prints the outcome of each file. Returns false if any of them fails.</summary>
    public static bool Run(string target, IEnumerable<string> files)
    {
        var runner = new FuzzRunner(FuzzTargets.Create(target));
        var hasPassed = true;
        foreach (var file in files)
        {
            if (!File.Exists(file)) throw new FuzzSetupException($"The file {file} does not exist.");
            var input = File.ReadAllBytes(file);
            // Printed first, in case the input hangs or ends the process.
            Console.Write($"{file}: ");
            try
            {
                Console.WriteLine(runner.Run(input) ? "accepted" : "rejected");
            }
            catch (Exception failure)
            {
                Console.WriteLine($"FAILED\n{failure}");
                hasPassed = false;
            }
        }

        return hasPassed;
    }
}
