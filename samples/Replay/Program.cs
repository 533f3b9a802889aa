using Replay;

try
{
    return await new Player(ReplayOptions.Parse(args), Console.Out).RunAsync() ? 0 : 1;
}
catch (ReplayException error)
{
    Console.Error.WriteLine();
    Console.Error.WriteLine(error.Message);
    return 2;
}
